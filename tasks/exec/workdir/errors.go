package workdir

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/taskfs"
)

// internal returns an error whose cause is this machine, not the task. what names the failed step.
func internal(what string, err error) error { return taskfs.Failure(what, err) }

// editCause replaces the outcome's Cause with a copy, which it returns for the caller to change.
func editCause(out *tasks.Outcome) *tasks.Cause {
	out.Cause = new(out.Cause.OrZero())
	return out.Cause
}
