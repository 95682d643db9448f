package command

import (
	"context"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

// Runner runs commands. It may be used by any number of goroutines.
type Runner struct{ cfg workdir.Config } // constant

// New returns a Runner. It makes nothing on disk.
func New(cfg workdir.Config) *Runner { return &Runner{cfg: cfg} }

// Run runs the attempt and returns when none of its processes runs any more.
func (r *Runner) Run(ctx context.Context, a *tasks.Attempt) tasks.Outcome {
	return workdir.Run(ctx, &r.cfg, a, func(_ *workdir.Dir, s *process.Spec) tasks.Outcome {
		s.Door = process.DoorOf(ctx)
		ex, err := process.Run(ctx, s)
		if err != nil {
			return process.Failure(ctx, err)
		}
		return ex.Outcome(ctx)
	})
}
