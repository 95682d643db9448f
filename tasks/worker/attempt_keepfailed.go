package worker

import (
	"context"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/internal/kept"
)

// callKeeping calls the runner, and keeps the attempt's directory after a failure if the task asks
// for that.
func (w *Worker) callKeeping(ctx context.Context, a *attempt, at *runnerView, timeout time.Duration) tasks.Outcome {
	if a.task.KeepFailed == 0 {
		return w.callWithBudget(ctx, a, at, timeout)
	}

	call := func(ctx context.Context) tasks.Outcome { return w.callWithBudget(ctx, a, at, timeout) }
	if w.cfg.NoExec {
		return kept.Refuse(call(ctx), tasks.NotKeptForbidden)
	}
	return w.failed.Run(ctx, a.key.Task, a.run, a.task, call)
}

// visitKept runs a command in the kept directory of a failed task. There is no running attempt
// whose end would stop the command, so Config.MaxRun limits it instead.
func (w *Worker) visitKept(ctx context.Context, task tasks.ID, v *process.Visit) (tasks.Outcome, error) {
	door, leave := w.failed.Enter(task)
	if door == nil {
		return tasks.Outcome{}, ErrNotRunning
	}
	defer leave()

	if limit := w.cfg.MaxRun; limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, limit, &tasks.StopError{Reason: tasks.StopTimeout, After: limit})
		defer cancel()
	}
	return visit(ctx, door, v)
}
