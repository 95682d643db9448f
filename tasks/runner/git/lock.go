package git

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/store/filelock"
)

// lockPoll is how often an attempt tries to lock a mirror that another one updates. It must
// poll, because a blocking file lock cannot be cancelled.
const lockPoll = 50 * time.Millisecond

// tryLock locks the mirror whose directory has the given name, until filelock.Release.
func (r *Runner) tryLock(name string) (*os.File, error) {
	path := filepath.Join(r.cfg.MirrorRoot, strings.TrimSuffix(name, ".git")+".lock")
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock the mirror: %w", err)
	}

	if err := filelock.TryLock(f); err != nil {
		f.Close()
		return nil, fmt.Errorf("lock %s: %w", path, err)
	}
	return f, nil
}

// lock waits until no other attempt, of this agent or another, updates the mirror.
func (j *job) lock(m *mirror) (*os.File, error) {
	for j.ctx.Err() == nil {
		f, err := j.r.tryLock(filepath.Base(m.dir))
		if err == nil {
			return f, nil
		}
		if !errors.Is(err, filelock.ErrLocked) {
			return nil, &process.Error{Code: tasks.Internal, Text: err.Error()}
		}

		select {
		case <-time.After(lockPoll):
		case <-j.ctx.Done():
		}
	}
	return nil, context.Cause(j.ctx)
}
