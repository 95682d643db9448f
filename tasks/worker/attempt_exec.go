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

// Exec returns these errors if it could not start the command.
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

// Exec runs an extra command inside the running attempt of a task, and returns when the command's
// processes have ended. The command takes no slot, and is killed when the task's program ends. If
// ctx is cancelled, its cause says how to stop the command (see tasks.StopReason). If the task
// isn't running, Exec uses the kept directory of a failed attempt. The caller must check
// permissions.
func (w *Worker) Exec(ctx context.Context, task tasks.ID, v *process.Visit) (tasks.Outcome, error) {
	out, err := w.visitRunning(ctx, task, v)
	if errors.Is(err, ErrNotRunning) {
		return w.visitKept(ctx, task, v)
	}
	return out, err
}

// visitRunning runs a command inside the running attempt of a task. It waits up to programWait for
// the attempt's program to start.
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

// visit runs the command v through door, and converts the result to an outcome. The only error that
// it returns is process.ErrShut.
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

// hasDoor reports whether attempts of this kind have a directory and a process, so that Exec can
// enter them.
func hasDoor(kind tasks.Kind) bool { return kind != tasks.Function && kind != tasks.JS }

// Ended returns a channel that is closed when the running attempt of a task has ended, or ErrNotRunning.
func (w *Worker) Ended(task tasks.ID) (<-chan struct{}, error) {
	a := w.watchRunning(task)
	if a == nil {
		return nil, ErrNotRunning
	}
	return a.finished, nil
}

// watchRunning returns the newest running attempt of a task, or nil. It makes sure that the
// attempt's finished channel exists, so the caller may use that field without the lock.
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

// noteVisit marks an outcome as not reusable if Exec ran a command in the attempt, which may have
// changed the result.
func (a *attempt) noteVisit(o *tasks.Outcome) {
	if a.entered.Load() && a.task.Notes[taskmeta.ReuseKey] != "" {
		cause := o.Cause.OrZero()
		cause.NotReusable = "scagent exec was used on it"
		o.Cause = &cause
	}
}
