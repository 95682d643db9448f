package worker

import (
	"context"
	"errors"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/wire"
)

// The errors of Exec. No command was started.
var (
	ErrNotRunning = errors.New("the task isn't running on this worker")
	ErrNoProcess  = errors.New("the task is a function, which has no directory; note: exec works with command, file, git, python and node tasks")
	ErrPreparing  = errors.New("the task's program isn't running, because the worker is busy with its files, setup or image; hint: try again later")
)

const (
	// programWait is how long Exec waits for the program of a running attempt.
	programWait = 10 * time.Second
	programPoll = 50 * time.Millisecond
)

// Exec runs a further command inside the running attempt of a task, and returns when its processes have ended. The command
// takes no slot, and is killed when the task's program ends. The cause of ctx says how to stop it, see tasks.StopReason.
// Without a running attempt, it enters the kept directory of a failed one. The caller checks the rights.
func (w *Worker) Exec(ctx context.Context, task tasks.ID, v *process.Visit) (tasks.Outcome, error) {
	out, err := w.visitRunning(ctx, task, v)
	if errors.Is(err, ErrNotRunning) {
		return w.visitKept(ctx, task, v)
	}
	return out, err
}

// visitRunning enters the running attempt of a task as soon as its program runs.
func (w *Worker) visitRunning(ctx context.Context, task tasks.ID, v *process.Visit) (tasks.Outcome, error) {
	a := w.watchRunning(task)
	if a == nil {
		return tasks.Outcome{}, ErrNotRunning
	}
	if !hasDoor(a.task.Kind) {
		return tasks.Outcome{}, ErrNoProcess
	}

	a.entered.Store(true)

	tooLate := time.After(programWait)
	for {
		out, err := visit(ctx, &a.door, v)
		if !errors.Is(err, process.ErrShut) {
			return out, err
		}

		select {
		case <-time.After(programPoll):
		case <-a.finished:
			return tasks.Outcome{}, ErrNotRunning
		case <-tooLate:
			return tasks.Outcome{}, ErrPreparing
		case <-ctx.Done():
			return process.Failure(ctx, ctx.Err()), nil
		}
	}
}

// visit runs a command behind a door. Its only error is process.ErrShut.
func visit(ctx context.Context, door *process.Door, v *process.Visit) (tasks.Outcome, error) {
	ex, err := door.Enter(ctx, v)
	switch {
	case errors.Is(err, process.ErrShut):
		return tasks.Outcome{}, err
	case errors.Is(err, process.ErrHostEnded):
		return tasks.Outcome{Code: tasks.Cancelled, Signal: ex.Signal, Text: err.Error()}, nil
	case err != nil:
		return process.Failure(ctx, err), nil
	}
	return ex.Outcome(ctx), nil
}

// hasDoor reports whether the attempts of a kind have a directory and a process.
func hasDoor(kind tasks.Kind) bool { return kind != tasks.Function && kind != tasks.JS }

// Ended returns a channel that is closed when the running attempt of a task has ended, or ErrNotRunning.
func (w *Worker) Ended(task tasks.ID) (<-chan struct{}, error) {
	a := w.watchRunning(task)
	if a == nil {
		return nil, ErrNotRunning
	}
	return a.finished, nil
}

// watchRunning returns the newest running attempt of a task, or nil. Its field finished is constant from now on.
func (w *Worker) watchRunning(task tasks.ID) (newest *attempt) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for key, a := range w.attempts {
		if key.Task != task || a.phase != wire.Running {
			continue
		}
		if newest == nil || key.N > newest.key.N {
			newest = a
		}
	}

	if newest != nil && newest.finished == nil {
		newest.finished = make(chan struct{})
	}
	return newest
}

// noteVisit prevents the reuse of an outcome that a further command may have changed.
func (a *attempt) noteVisit(o *tasks.Outcome) {
	if a.entered.Load() && a.task.Metadata[taskmeta.ReuseKey] != "" {
		cause := o.Cause.OrZero()
		cause.NotReusable = "scagent exec was used on it"
		o.Cause = &cause
	}
}
