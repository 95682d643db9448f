package worker

import (
	"bytes"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/wire"
)

// sharedCall is a decoded task that is shared by function calls which differ only in their
// arguments. Sharing pays, because a tasks.Task is larger than the rest of an attempt, and
// validating it takes longer than a small function. It must not be modified.
type sharedCall struct {
	shape wire.Shape
	task  *tasks.Task
}

// maxShapeBytes limits the encoded size of a sharedCall without its arguments, because it stays in
// memory after its attempts end.
const maxShapeBytes = 1 << 10

// decode decodes spec into the task and arguments of a. It returns an error if the task cannot be
// read or run.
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

	// Don't cache a task with metadata, which usually differs from call to call.
	mayRepeat := !usesDisk(&t) && len(t.Metadata)+len(t.Notes)+len(t.Args) == 0
	if mayRepeat && len(spec)-len(a.packed) <= maxShapeBytes {
		w.lastCall.Store(&sharedCall{shape: wire.ShapeOf(spec), task: &t})
	}
	return nil
}

// runnerView holds the execution.Attempt that is passed to a runner. A goroutine reuses one runnerView
// for all the attempts that it runs.
type runnerView struct {
	execution.Attempt
	call tasks.Task // reused by taskOf for function calls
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
