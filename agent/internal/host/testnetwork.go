package host

import (
	"context"
	"io"

	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
)

// programHost is a test network (Config.Network) that also simulates the programs that tasks run. A
// real process would stop the clock of a synctest bubble.
type programHost interface {
	RunProgram(ctx context.Context, a *execution.Attempt, spec *process.Spec) tasks.Outcome
}

// readsSnapshots reports whether n is a test network whose simulated programs can run in a snapshot
// (-image mine). They read its files through environment.ViewOf.
func readsSnapshots(n port.Network) bool {
	host, ok := n.(interface{ ReadsSnapshots() bool })
	return ok && host.ReadsSnapshots()
}

// hostRunner runs commands on a programHost. Their work directories and files are real.
type hostRunner struct {
	host programHost
	work workdir.Config
}

func (r *hostRunner) Run(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	return workdir.Run(ctx, &r.work, a, func(_ *workdir.Dir, spec *process.Spec) tasks.Outcome {
		shutDoor := process.DoorOf(ctx).Open(r.hostOfVisits(a, spec))
		defer shutDoor()

		return r.host.RunProgram(ctx, a, spec)
	})
}

// hostOfVisits returns a process.Host that simulates the commands that exec runs inside an attempt,
// as further programs on the programHost.
func (r *hostRunner) hostOfVisits(a *execution.Attempt, spec *process.Spec) process.Host {
	return func(ctx context.Context, v *process.Visit) (process.Exit, error) {
		if in, ok := v.Stdin.(io.Closer); ok {
			stop := context.AfterFunc(ctx, func() { in.Close() })
			defer stop()
		}

		out := r.host.RunProgram(ctx, a, v.In(spec))
		ex := process.Exit{Status: out.Exit, Signal: out.Signal}
		if ctx.Err() != nil {
			ex.Stopped = process.Reason(ctx)
		}
		return ex, nil
	}
}
