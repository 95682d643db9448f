package interpreter

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strconv"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/inprocess"
)

// This file lets the result of a call stay in the Python process that computed it, so that the next
// call in that process can use it without a file. Package inprocess tracks these values.

// KeepValuesIn lets results stay in the processes that computed them, and sets the table that
// tracks them. Without a table, all results are written to files. It must be called before Run.
func (r *Runner) KeepValuesIn(values *inprocess.Table) { r.values = values }

// mayKeepValues reports whether the process for a may keep results in memory. It may not if it has
// a memory limit, because they would count toward it.
func (r *Runner) mayKeepValues(a *execution.Attempt) bool {
	hasMemoryLimit := a.MemoryBytes > 0 || r.cfg.Limits.Memory > 0
	if r.values == nil || hasMemoryLimit {
		return false
	}
	return opaque.IsOfPythonPackage(a.Task) && runtime.GOOS != "windows" // Windows ignores ExtraFiles
}

// startProcess starts an interpreter for g. If the process may keep results in memory, it also gets
// the pipes through which the agent reads them.
func (r *Runner) startProcess(a *execution.Attempt, h *home, g *children.Program) (*children.Warm, error) {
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

// keptBytes returns the total size of t's inputs that are already in memory in the process of h.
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

// takeKept claims the inputs of a that are already in memory in the process of h. It returns a copy
// of a without those inputs, and their blob names. It waits for the other inputs first, because the
// task may still move to another worker until they are here.
func (r *Runner) takeKept(ctx context.Context, a *execution.Attempt, h *home) (_ *execution.Attempt, taken []string, _ error) {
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

// awaitOtherInputs downloads the call's own inputs into the cache, except for any that are in
// memory in the process of h.
func (r *Runner) awaitOtherInputs(ctx context.Context, a *execution.Attempt, h *home) error {
	for _, in := range a.Task.Inputs {
		isOwnFile := in.Blob != "" && slices.Contains(a.Task.Callee.OwnInputs, in.Name)
		if !isOwnFile || r.isKept(&in, h) {
			continue
		}

		content, err := a.Open(ctx, &in.Content)
		if err != nil {
			return fmt.Errorf("fetch input %q: %w", in.Name, err)
		}
		content.Close() // the cache keeps it for the rest of the run
	}
	return nil
}

// freeTaken tells the process to free the in-memory inputs that takeKept claimed, if the call has
// failed and so may not have loaded them.
func (h *home) freeTaken(names []string, out *tasks.Outcome) {
	if out.Code == tasks.OK {
		return
	}
	for _, name := range names {
		h.values.Free(name)
	}
}

// writeOutUnlessLazy moves the results kept in the process of h to the store, before t runs there.
// They belong to a graph of calls, and an unrelated call could crash the process or hold its
// interpreter lock while they are needed. It does nothing if t's own result is to stay on the
// worker, as in a graph.
func (r *Runner) writeOutUnlessLazy(t *tasks.Task, h *home) {
	if h.values != nil && !opaque.ModeOf(t).Holds() {
		r.values.WriteOutAll(h.values)
	}
}

// callAndKeep runs a call whose result may stay in the process's memory. It returns the outcome
// and, if the process kept the result, the result's name and size.
func (r *Runner) callAndKeep(ctx context.Context, w *children.Warm, a *execution.Attempt, input []byte) (tasks.Outcome, *tasks.Content) {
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

	// The call has changed the project, so write its result to a file. If the result were lost, the
	// call would be repeated, and so would its changes.
	defer h.values.Free(name)
	if err := h.values.Read(name, size, h.files.WriteResultFile); err != nil {
		return process.Failure(ctx, fmt.Errorf("store the result: %w", err)), nil
	}
	return out, nil
}

// publishKept registers a result that stayed in the process, and lists it in the outcome as a
// temporary file. If the outcome is a failure, it frees the result instead.
func (r *Runner) publishKept(h *home, value *tasks.Content, out *tasks.Outcome) {
	if out.Code != tasks.OK {
		h.values.Free(value.Blob)
		return
	}

	r.values.Add(value.Blob, value.Size, h.values)
	out.Temp = append(out.Temp, tasks.OutputFile{Name: opaque.ResultName, Mode: 0o644, Content: *value})
}
