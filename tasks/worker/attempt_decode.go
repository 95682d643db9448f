package worker

import (
	"bytes"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
)

// sharedCall is the task of all calls that differ only in their arguments. It is constant. A tasks.Task is larger than
// the rest of an attempt, and its checks take longer than a small function.
type sharedCall struct {
	shape wire.Shape
	task  *tasks.Task
}

// maxShapeBytes bounds the shape of a sharedCall, which stays in memory after its attempts.
const maxShapeBytes = 1 << 10

// decode sets the task and the arguments of a. It returns why the task cannot be read or run.
func (w *Worker) decode(a *attempt, spec []byte) error {
	if last := w.lastCall.Load(); last != nil {
		if packed, ok := last.shape.Match(spec); ok {
			a.task = last.task
			a.packed = bytes.Clone(packed)
			return nil
		}
	}

	t, err := wire.DecodeTask(spec)
	a.task = &t
	if err != nil {
		return err
	}
	if err := t.Runnable(); err != nil {
		return err
	}

	a.packed = t.Packed
	t.Packed = nil
	mergeSecrets(&t)
	if w.cfg.MaxGrace > 0 {
		t.Grace = min(t.Grace, w.cfg.MaxGrace)
	}

	// Metadata mostly differs from call to call.
	mayRepeat := !usesDisk(&t) && len(t.Metadata)+len(t.Args) == 0
	if mayRepeat && len(spec)-len(a.packed) <= maxShapeBytes {
		w.lastCall.Store(&sharedCall{shape: wire.ShapeOf(spec), task: &t})
	}
	return nil
}

// runnerView is an attempt as its runner gets it. A goroutine uses the same one for all its attempts.
type runnerView struct {
	tasks.Attempt
	call tasks.Task // see taskOf
}

// taskOf returns the task of a with its arguments.
func (v *runnerView) taskOf(a *attempt) *tasks.Task {
	if a.task.Kind != tasks.Function {
		return a.task
	}

	t := &v.call
	if usesDisk(a.task) { // the process of a shipped program outlasts the attempt
		t = new(tasks.Task)
	}
	*t = *a.task
	t.Packed = a.packed
	return t
}
