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
	"github.com/scagent/scagent/tasks/exec/process"
)

// lockPoll is how often an attempt tries to lock a mirror that another one updates. It must
// poll, because a blocking file lock cannot be cancelled.
const lockPoll = 50 * time.Millisecond

// lockOf returns the lock of the mirror whose directory has the given name. Its file is opened for
// writing, because NFS locks no other.
func (r *Runner) lockOf(name string) *flock.Flock {
	path := filepath.Join(r.cfg.MirrorRoot, strings.TrimSuffix(name, ".git")+".lock")
	return flock.New(path, flock.SetFlag(os.O_RDWR|os.O_CREATE))
}

// lock waits until no other attempt, of this agent or another, updates the mirror.
func (j *job) lock(m *mirror) (*flock.Flock, error) {
	lock := j.r.lockOf(filepath.Base(m.dir))
	_, err := lock.TryLockContext(j.ctx, lockPoll)
	switch {
	case err == nil:
		return lock, nil
	case j.ctx.Err() != nil:
		return nil, context.Cause(j.ctx)
	}
	return nil, &process.Error{Code: tasks.Internal, Text: fmt.Sprintf("lock %s: %v", lock.Path(), err)}
}
