package workdir

import (
	"context"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/programs"
	"github.com/scagent/scagent/tasks/exec/offered"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

// runWithOfferedInput calls do, after giving s the standard input that the task's submitter offers. If
// it offers none to this worker, s keeps its unreadable input.
func (d *Dir) runWithOfferedInput(ctx context.Context, a *execution.Attempt, s *process.Spec, do func(*Dir, *process.Spec) tasks.Outcome) tasks.Outcome {
	name := programs.OfferedInput(a.Task)
	if name == "" || d.cfg.Submitters == nil {
		return do(d, s)
	}

	in, err := offered.Open(ctx, d.cfg.Submitters, a.CallerID, name)
	if err != nil {
		if a.Logger != nil {
			a.Logger.Debug("worker: the task gets no standard input", "task", a.ID, "err", err)
		}
		return do(d, s)
	}

	if u := d.cfg.User; u != nil {
		in.Pipe.Chown(int(u.UID), int(u.GID)) // for /dev/stdin; if this fails, the descriptor itself still works
	}
	s.Stdin = in.Pipe

	out := do(d, s)
	hasRead, err := in.Close()
	if err != nil && (out.Code == tasks.OK || out.Code == tasks.Exit) {
		out.Code = tasks.Failed
		out.Fault = tasks.FaultFinal // another attempt would find no input
		out.Text = "standard input was interrupted, because the command that supplied it has ended, or its agent's disk is full"
	}

	if hasRead {
		cause := out.Cause.OrZero()
		cause.ReadOfferedInput = true
		out.Cause = &cause
	}
	return out
}
