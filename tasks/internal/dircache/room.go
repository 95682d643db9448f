package dircache

import (
	"context"
	"errors"
	"math"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

// maxTries limits how many times WithRoom calls write, because other tasks may keep adding unused
// entries.
const maxTries = 3

// ErrFull can be wrapped to mark an error as caused by a full disk, when it doesn't already wrap
// the system's error.
var ErrFull = errors.New("the disk is full")

// IsFull reports whether a lack of space has caused an error.
func IsFull(err error) bool { return errors.Is(err, ErrFull) || fsutil.NoSpace(err) }

// WithRoom calls write. If write fails because the disk is full, WithRoom frees space and calls it
// again, provided that there was something to remove. It removes all unused entries at once,
// because the amount needed is unknown and each try may take a long time.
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
