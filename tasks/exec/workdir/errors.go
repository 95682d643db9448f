package workdir

import (
	"context"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/store/budget"
)

// internal returns an error whose cause is this machine, not the task. what names the failed step.
func internal(what string, err error) error { return taskfs.Failure(what, err) }

// notingFailure wraps do so that, if the program fails, free disk space is measured while its files
// still exist.
func notingFailure(ctx context.Context, do func() tasks.Outcome) func() tasks.Outcome {
	return func() tasks.Outcome {
		out := do()
		if out.Code != tasks.OK {
			budget.NoteFailure(ctx)
		}
		return out
	}
}

// editCause replaces the outcome's Cause with a copy, which it returns for the caller to change.
func editCause(out *tasks.Outcome) *tasks.Cause {
	out.Cause = new(out.Cause.OrZero())
	return out.Cause
}
