package interpreter

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strconv"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/opaque"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/inprocess"
)

// This file lets the values of calls stay in their processes, see package inprocess.

// KeepValuesIn names the table of such values. Without one, they are files. It must be called before Run.
func (r *Runner) KeepValuesIn(values *inprocess.Table) { r.values = values }

// mayKeepValues reports whether the process for a may keep values. They would count toward a limit of its memory.
func (r *Runner) mayKeepValues(a *tasks.Attempt) bool {
	hasMemoryLimit := a.MemoryBytes > 0 || r.cfg.Limits.Memory > 0
	if r.values == nil || hasMemoryLimit {
		return false
	}
	return opaque.IsOfPythonPackage(a.Task) && runtime.GOOS != "windows" // it passes no further pipes
}

// startProcess is Pool.Start. It adds the pipes for values if the process may keep any.
func (r *Runner) startProcess(a *tasks.Attempt, h *home, g *children.Program) (*children.Warm, error) {
	if !r.mayKeepValues(a) {
		return r.processes.Start(g)
	}

	pipes, err := openValuePipes()
	if err != nil {
		return nil, err
	}

	g.Spec.ExtraFiles = pipes.theirs
	w, err := r.processes.Start(g)
	if err != nil {
		pipes.close()
		return nil, err
	}

	h.values = pipes
	w.BeforeEnd = func() {
		pipes.endReadsAfter(lastReadsTimeout)
		r.values.WriteOutAll(pipes)
		pipes.close()
	}
	return w, nil
}

// keptBytes returns the size of the inputs of t that the process of h has.
func (r *Runner) keptBytes(t *tasks.Task, h *home) (n int64) {
	for i := range t.Inputs {
		if r.isKept(&t.Inputs[i], h) {
			n += t.Inputs[i].Size
		}
	}
	return n
}

func (r *Runner) isKept(in *tasks.Input, h *home) bool {
	if h.values == nil || !blob.IsUnhashed(in.Blob) {
		return false
	}
	return r.values.ProcessOf(in.Blob) == h.values
}

// takeKept returns a without the inputs that its process has, and their names. It first waits for the other inputs, because
// the task may move to another worker until then.
func (r *Runner) takeKept(ctx context.Context, a *tasks.Attempt, h *home) (_ *tasks.Attempt, taken []string, _ error) {
	if r.keptBytes(a.Task, h) == 0 {
		return a, nil, nil
	}
	if err := r.awaitOtherInputs(ctx, a, h); err != nil {
		return nil, nil, err
	}

	t := *a.Task
	t.Inputs = nil
	for _, in := range a.Task.Inputs {
		if isTaken := r.values.Take(in.Blob, h.values); isTaken {
			taken = append(taken, in.Blob)
		} else {
			t.Inputs = append(t.Inputs, in)
		}
	}

	rest := *a
	rest.Task = &t
	return &rest, taken, nil
}

// awaitOtherInputs brings the own inputs of a call into the cache, unless its process has them.
func (r *Runner) awaitOtherInputs(ctx context.Context, a *tasks.Attempt, h *home) error {
	for _, in := range a.Task.Inputs {
		isOwnFile := in.Blob != "" && slices.Contains(a.Task.Callee.OwnInputs, in.Name)
		if !isOwnFile || r.isKept(&in, h) {
			continue
		}

		content, err := a.Open(ctx, &in.Content)
		if err != nil {
			return fmt.Errorf("fetch input %q: %w", in.Name, err)
		}
		content.Close() // it stays for the run
	}
	return nil
}

// freeTaken frees the inputs that a failed call has not loaded.
func (h *home) freeTaken(names []string, out *tasks.Outcome) {
	if out.Code == tasks.OK {
		return
	}
	for _, name := range names {
		h.values.Free(name)
	}
}

// writeOutUnlessLazy saves the values of a graph from an unrelated call, which may crash or hold the lock of the interpreter.
func (r *Runner) writeOutUnlessLazy(t *tasks.Task, h *home) {
	if h.values != nil && !opaque.ModeOf(t).Holds() {
		r.values.WriteOutAll(h.values)
	}
}

// callAndKeep is home.call for a value that may stay in the process. It returns that value, or else nil.
func (r *Runner) callAndKeep(ctx context.Context, w *children.Warm, a *tasks.Attempt, input []byte) (tasks.Outcome, *tasks.Content) {
	h := w.Home.(*home)
	name := blob.NewUnhashedName()
	freeBytes := r.values.FreeBytes(h.values)

	offer := fmt.Sprintf("%s=%s %d %d", opaque.KeepVariable, name, freeBytes, children.FirstExtraFile)
	out := h.call(ctx, w, a, append(input, separator+offer...))
	if out.Code != tasks.OK || out.Text == "" {
		return out, nil
	}

	size, err := strconv.ParseInt(out.Text, 10, 64)
	if err != nil || size <= 0 || size > freeBytes {
		return process.Failure(ctx, fmt.Errorf("the process has kept a value of the invalid size %.20q", out.Text)), nil
	}

	out.Text = ""
	if !h.files.HasChangedProject() {
		return out, &tasks.Content{Blob: name, Size: size}
	}

	// A lost value is made again, which would repeat the changes.
	defer h.values.Free(name)
	if err := h.values.Read(name, size, h.files.WriteResultFile); err != nil {
		return process.Failure(ctx, fmt.Errorf("store the result: %w", err)), nil
	}
	return out, nil
}

// publishKept adds a value to the outcome of its call, as a temporary file.
func (r *Runner) publishKept(h *home, value *tasks.Content, out *tasks.Outcome) {
	if out.Code != tasks.OK {
		h.values.Free(value.Blob)
		return
	}

	r.values.Add(value.Blob, value.Size, h.values)
	out.Temp = append(out.Temp, tasks.OutputFile{Name: opaque.ResultName, Mode: 0o644, Content: *value})
}
