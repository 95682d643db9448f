package interpreter

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/scagent/scagent/tasks/aspect/inherited"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/aspect/outside"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/project"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
)

// home is the work directory of an interpreter process. A goroutine waits inside workdir.Run until
// Close, so that the directory, its setup and its image outlive the attempt that asked for them.
type home struct {
	dir   *workdir.Dir
	spec  *process.Spec     // the spec for running a command in dir
	files *workdir.Resident // nil until the file is loaded
	units []string          // the numbered resources that the process uses, such as "GPU 1"
	door  process.Door      // lets scagent exec run commands beside the process

	values *valuePipes // nil if the process keeps no values

	task atomic.Pointer[[]string] // the marks of the latest call

	leave chan struct{}
	left  chan tasks.Outcome
}

// enter prepares the directory of a process for a. If that fails, it returns nil and the outcome.
func (r *Runner) enter(ctx context.Context, a *execution.Attempt) (*home, tasks.Outcome) {
	h := &home{units: unitsOf(a), leave: make(chan struct{}), left: make(chan tasks.Outcome, 1)}
	h.workFor(a)

	entered := make(chan struct{})
	stay := func(d *workdir.Dir, s *process.Spec) tasks.Outcome {
		h.dir = d
		h.spec = s
		close(entered)

		<-h.leave
		return tasks.Outcome{}
	}

	shared := sharedPart(a)
	go func() {
		if shared.Task.URL != "" {
			h.left <- r.git.Enter(ctx, shared, stay)
		} else {
			h.left <- workdir.Run(ctx, &r.cfg, shared, stay)
		}
	}()

	select {
	case out := <-h.left:
		return nil, out
	case <-entered:
	}

	// Give the process a mark of its own. A task's marks change with each call, so they cannot
	// identify the interpreter's child processes.
	mark := "SCAGENT_PROCESS=" + rand.Text()
	h.spec.Env = append(h.spec.Env, mark)
	h.spec.Marks = []string{mark}

	if opaque.IsPackageFile(a.Task.Callee.File) {
		h.spec.Env = append(h.spec.Env, opaque.UnpackedVariable+"="+opaque.UnpackedName)
	}

	r.addHashSeed(h, a)

	h.spec.Door = &h.door
	h.spec.MeasuredAs = func() []string { return *h.task.Load() }
	return h, tasks.Outcome{}
}

// call makes a call in w, the process of h.
func (h *home) call(ctx context.Context, w *children.Warm, a *execution.Attempt, input []byte) tasks.Outcome {
	shutDoor := h.admitVisits(ctx, a)
	defer shutDoor()

	watch := environment.WatchOverlay(h.spec)
	if watch == nil {
		return withException(h.send(ctx, w, a, input))
	}

	watched := *a
	watched.Stdout = watch.Tee(a.Stdout)
	watched.Stderr = watch.Tee(a.Stderr)
	return withException(watch.Explain(a.Task, h.send(ctx, w, &watched, input)))
}

// send passes input to w and returns the outcome. The result is accepted only if the process was
// able to read all the files that it needed from its image.
func (h *home) send(ctx context.Context, w *children.Warm, a *execution.Attempt, input []byte) tasks.Outcome {
	return environment.GuardReads(ctx, a, h.spec, func() tasks.Outcome { return w.Call(ctx, a, input) })
}

// workFor makes process.Measure report the process's CPU and memory use as belonging to a.
func (h *home) workFor(a *execution.Attempt) {
	marks := workdir.Marks(a)
	h.task.Store(&marks)
}

// Close removes the directory. The process must already have ended.
func (h *home) Close() {
	if h.files != nil {
		h.files.Close()
	}

	close(h.leave)
	<-h.left
}

// sharedPart returns a copy of a with only what all calls in a process share. It removes the
// arguments, the outputs, and the call's own inputs and variables.
func sharedPart(a *execution.Attempt) *execution.Attempt {
	t := *a.Task
	t.PackOutputs = packsOutputs(&t)
	t.Args = nil
	t.Metadata = nil
	t.Notes = taskmeta.Notes{taskmeta.GitRefs: t.Notes[taskmeta.GitRefs]}
	inherited.Copy(&t, a.Task)
	outside.CopyWorkTree(&t, a.Task)
	outputs.Clear(&t)
	t.KeepFailed = 0
	t.Inputs = slices.DeleteFunc(slices.Clone(t.Inputs), func(in tasks.Input) bool { return workdir.IsOwnInput(t.Callee, in.Name) })

	if t.Setup != nil && slices.ContainsFunc(t.Setup.Inputs, project.IsPart) { // leave out the project's files, which the first call updates
		_, t.Inputs = project.Divide(&t)
	}
	t.Env = maps.Clone(t.Env)
	maps.DeleteFunc(t.Env, func(name, _ string) bool { return isOwnVariable(&t, name) })

	shared := *a
	shared.Task = &t
	return &shared
}

// packsOutputs reports whether a task returns its outputs packed into a tree. Such a tree also
// records whether each input in it has changed.
func packsOutputs(t *tasks.Task) bool { return t.PackOutputs && len(t.AllOutputs()) > 0 }

func isOwnVariable(t *tasks.Task, name string) bool { return slices.Contains(t.Callee.OwnEnv, name) }

// withSeparableInputs checks whether the call's own inputs (Callee.OwnInputs) are needed before the
// call starts, by the setup or as the file to load. If so, it returns a copy of a in which all
// inputs are shared. Otherwise it returns a.
func withSeparableInputs(a *execution.Attempt) *execution.Attempt {
	callee := a.Task.Callee
	setupSeesThem := a.Task.Setup != nil && !a.Task.Setup.Apart && len(callee.OwnInputs) > 0
	if !setupSeesThem && !workdir.IsOwnInput(callee, callee.File) {
		return a
	}

	t := *a.Task
	t.Callee = &tasks.Callee{File: callee.File, Version: callee.Version, OwnEnv: callee.OwnEnv}

	whole := *a
	whole.Task = &t
	return &whole
}
