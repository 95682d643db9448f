package kept

import (
	"context"
	"sync/atomic"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/dircache"
)

// Remains collects what an attempt leaves behind: its directories, and the cleanup steps that
// remove them and release what they depend on. Only the runner's goroutine may call its methods. A
// nil *Remains keeps nothing.
type Remains struct {
	spec     *process.Spec // nil unless a directory is ready to be kept
	paths    []string
	cleanUps []func()

	store     *Store // constant
	isGivenUp atomic.Bool
}

type remainsKey struct{}

// Of returns the Remains of attempt a, or nil if its task doesn't ask to keep failed directories.
// It also returns nil for a setup or a clone that runs with the attempt's context, because those
// have tasks of their own.
func Of(ctx context.Context, a *execution.Attempt) *Remains {
	if a.Task.KeepFailed == 0 {
		return nil
	}

	r, _ := ctx.Value(remainsKey{}).(*Remains)
	return r
}

// IsFailure reports whether code is a failure that the work directory might help to explain.
func IsFailure(code tasks.Code) bool {
	switch code {
	case tasks.Exit, tasks.Signalled, tasks.Failed, tasks.Timeout, tasks.NotFound, tasks.NotExecutable:
		return true
	}
	return false
}

// SetSpec records how to run a program in the directory. The runner may modify s until it returns.
// If s is nil, the directory is not kept.
func (r *Remains) SetSpec(s *process.Spec) {
	if r != nil {
		r.spec = s
	}
}

// Count includes the given directories in the disk usage that is measured for r.
func (r *Remains) Count(paths ...string) {
	if r != nil {
		r.paths = append(r.paths, paths...)
	}
}

// CleanUp registers step to run when the directory is no longer kept. Steps run in the order in
// which they were registered. If r is nil, step runs at once.
func (r *Remains) CleanUp(step func()) {
	if r == nil {
		step()
		return
	}
	r.cleanUps = append(r.cleanUps, step)
}

// GiveUp removes the directory early, as soon as it is kept and nobody is using it. Unlike the other
// methods, it may be called from any goroutine.
func (r *Remains) GiveUp() {
	r.isGivenUp.Store(true)
	r.store.expire(func(d *dir) bool { return d.remains == r })
}

func (r *Remains) remove() {
	for _, step := range r.cleanUps {
		step()
	}
}

func (r *Remains) measure() (bytes int64) {
	for _, path := range r.paths {
		bytes += dircache.Usage(path)
	}
	return bytes
}
