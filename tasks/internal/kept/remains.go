package kept

import (
	"context"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/store/dircache"
)

// Remains are the files and holds of an attempt. Only the goroutine of its runner may call the methods.
// A nil *Remains keeps nothing.
type Remains struct {
	spec     *process.Spec // nil: no directory is ready
	paths    []string
	cleanUps []func()
}

type remainsKey struct{}

// Of returns the remains of an attempt, or nil if it keeps nothing. The latter also applies to a setup or a clone
// that runs with the context of an attempt, because these have tasks of their own.
func Of(ctx context.Context, a *tasks.Attempt) *Remains {
	if a.Task.KeepFailed == 0 {
		return nil
	}

	r, _ := ctx.Value(remainsKey{}).(*Remains)
	return r
}

// IsFailure reports whether the directory may explain an outcome with this code.
func IsFailure(code tasks.Code) bool {
	switch code {
	case tasks.Exit, tasks.Signalled, tasks.Failed, tasks.Timeout, tasks.NotFound, tasks.NotExecutable:
		return true
	}
	return false
}

// SetSpec says how a program runs in the directory. The spec may change until the runner returns. nil withdraws it.
func (r *Remains) SetSpec(s *process.Spec) {
	if r != nil {
		r.spec = s
	}
}

// Count adds directories to the size of r.
func (r *Remains) Count(paths ...string) {
	if r != nil {
		r.paths = append(r.paths, paths...)
	}
}

// CleanUp calls step when the directory is no longer kept, after the earlier steps. If r is nil, that is at once.
func (r *Remains) CleanUp(step func()) {
	if r == nil {
		step()
		return
	}
	r.cleanUps = append(r.cleanUps, step)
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
