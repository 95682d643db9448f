package worker

import (
	"context"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/internal/kept"
)

// callKeeping is callWithBudget. It keeps the directory of a failed attempt if the task asks for that.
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

// visitKept is Exec in the directory of a failed task. No attempt ends the command, so Config.MaxRun does.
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
