package dircache

import (
	"context"
	"errors"
	"math"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

// maxTries bounds the calls of WithRoom, because other tasks may keep adding unused entries.
const maxTries = 3

// ErrFull marks an error as that of a full disk, if it does not wrap the error of the system.
var ErrFull = errors.New("the disk is full")

// IsFull reports whether a lack of space has caused an error.
func IsFull(err error) bool { return errors.Is(err, ErrFull) || fsutil.NoSpace(err) }

// WithRoom calls write, and calls it again if it has met a full disk that had unused entries. All of these are
// removed, because the need is unknown and each try may take long.
func (c *Cache) WithRoom(ctx context.Context, write func() error) error {
	for try := 1; ; try++ {
		hadUnused := c.cfg.Budget.SpareBytes() > 0 // another writer may remove them first
		err := write()
		if !IsFull(err) || ctx.Err() != nil || try == maxTries {
			return err
		}

		if freed := c.cfg.Budget.MakeRoom(math.MaxInt64); freed == 0 && !hadUnused {
			return err
		}
	}
}
