package git

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/gofrs/flock"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/runner/process"
)

// lockPoll is how often an attempt tries to lock a mirror that another one updates. It must
// poll, because a blocking file lock cannot be cancelled.
const lockPoll = 50 * time.Millisecond

// lockOf returns the lock of the mirror whose directory has the given name. Its file is opened for
// writing, because NFS locks no other.
func (r *Runner) lockOf(name string) *flock.Flock {
	return flock.New(filepath.Join(r.cfg.MirrorRoot, strings.TrimSuffix(name, ".git")+".lock"), flock.SetFlag(os.O_RDWR|os.O_CREATE))
}

// lock waits until no other attempt, of this agent or another, updates the mirror.
func (j *job) lock(m *mirror) (*flock.Flock, error) {
	lock := j.r.lockOf(filepath.Base(m.dir))
	for {
		switch locked, err := lock.TryLock(); {
		case err != nil:
			return nil, &process.Error{Code: tasks.Internal, Text: fmt.Sprintf("lock %s: %v", lock.Path(), err)}
		case locked:
			return lock, nil
		}
		select {
		case <-time.After(lockPoll):
		case <-j.ctx.Done():
			return nil, context.Cause(j.ctx)
		case <-j.a.Kill:
			return nil, errKilled
		}
	}
}

// errKilled is the error of an attempt whose Kill channel was closed.
var errKilled error = &process.Error{Code: tasks.Cancelled, Text: (&tasks.StopError{Reason: tasks.StopKill}).Error()}
