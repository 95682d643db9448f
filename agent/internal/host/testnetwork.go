package host

import (
	"context"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

// programHost is a Config.Network for tests that also runs the programs of commands. A real process would stop the
// clock of a synctest bubble.
type programHost interface {
	RunProgram(ctx context.Context, a *tasks.Attempt, spec *process.Spec) tasks.Outcome
}

// hostRunner runs commands on a programHost. Their work directories and files are real.
type hostRunner struct {
	host programHost
	work workdir.Config
}

func (r *hostRunner) Run(ctx context.Context, a *tasks.Attempt) tasks.Outcome {
	return workdir.Run(ctx, &r.work, a, func(_ *workdir.Dir, spec *process.Spec) tasks.Outcome {
		return r.host.RunProgram(ctx, a, spec)
	})
}
