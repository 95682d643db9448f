package workdir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/errno"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/store/budget"
)

// internal returns an error whose cause is this machine, not the task. what names the failed step.
func internal(what string, err error) error {
	text := fmt.Sprintf("%s: %v", what, err)
	if errno.DiskFull(err) {
		text = what + ": the disk with the work directories is full"
	}
	if errors.Is(err, fs.ErrPermission) && os.Geteuid() > 0 {
		text += "; hint: this worker isn't root, so make all files readable by their owner with: chmod -R u+rX"
	}
	return &process.Error{Code: tasks.Internal, Text: text, Err: err}
}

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
