package interpreter

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

const (
	// maxCalls is how many calls a process serves before it is replaced. This limits a memory leak:
	// the C library never frees the old values of environment variables.
	maxCalls = 200_000
	// maxFrameBytes is the largest frame that an interpreter may send. It allows for a value plus
	// the text of a result.
	maxFrameBytes = tasks.MaxCalleeValueBytes + children.MaxTextBytes
)

// start starts a new process and has it load the task's file. It returns the process and the
// outcome of loading. If that fails, the process is nil.
func (r *Runner) start(ctx context.Context, a *execution.Attempt, key string) (*children.Warm, tasks.Outcome) {
	h, out := r.enter(ctx, a)
	if h == nil {
		return nil, out
	}

	w, out := r.loadInFirstFitting(ctx, a, h)
	if w == nil {
		h.closeAfterFailure(ctx, a)
		return nil, out
	}
	w.Key = key
	w.Home = h

	var err error
	if h.files, err = h.dir.Settle(h.spec); err == nil {
		err = h.files.UpdateProject(ctx, a)
	}
	if err != nil {
		w.End()
		return nil, process.Failure(ctx, err)
	}
	return w, out
}

// loadInFirstFitting tries each candidate interpreter in turn, and loads the task's file in the
// first that exists and has the right version. If there is none, the outcome blames the worker
// rather than the task.
func (r *Runner) loadInFirstFitting(ctx context.Context, a *execution.Attempt, h *home) (*children.Warm, tasks.Outcome) {
	lang := languages[a.Task.Kind]
	programs := lang.programs(a.Task, h)
	if a.Task.Interpreter != "" {
		programs = []string{a.Task.Interpreter}
	}

	var reasons []string
	var failed tasks.Outcome
	for _, program := range programs {
		w, out := r.load(ctx, a, h, lang.program(program, h.spec))
		addUsage(&out, &failed)

		switch out.Code {
		case tasks.NotFound:
			reasons = append(reasons, program+" was not found")
		case tasks.SetupFailed:
			reasons = append(reasons, program+" "+out.Text)
		case tasks.NotExecutable:
			reason, _, _ := strings.Cut(out.Text, "; hint: ")
			reasons = append(reasons, reason)
		default:
			return w, out
		}
		failed = out
	}

	wanted := strings.TrimSpace(lang.name + " " + a.Task.Callee.Version)
	remedies := "-interpreter or -image"
	if a.Env["SCAGENT_RESOURCE_GPU"] != "" { // a task with a GPU can't run in an image
		remedies = "-interpreter, -setup or -env PATH"
	}

	text := fmt.Sprintf("%s isn't available: %s; hint: install it, or use %s", wanted, strings.Join(reasons, ", "), remedies)
	out := tasks.Outcome{Code: tasks.SetupFailed, Fault: tasks.FaultStart, Text: text}
	out.Cause = &tasks.Cause{Code: tasks.CauseNoInterpreter, Program: programs[0]}
	addUsage(&out, &failed)
	return nil, out
}

// load starts one interpreter, and has it load the task's file.
func (r *Runner) load(ctx context.Context, a *execution.Attempt, h *home, g *children.Program) (*children.Warm, tasks.Outcome) {
	w, err := r.startProcess(a, h, g)
	if err != nil {
		out := process.Failure(ctx, err)
		if process.Exhausted(err) {
			out.Code = tasks.Busy
		}
		return nil, out
	}

	callee := a.Task.Callee
	fields := []string{filepath.Join(h.dir.Shown(), callee.File), callee.File, callee.Version}

	shutDoor := h.admitVisits(ctx, a)
	out := h.send(ctx, w, a, []byte(strings.Join(fields, separator)))
	shutDoor()

	out.Value = nil
	out.Encoding = tasks.NoValue

	if out.Code != tasks.OK {
		w.End()
		return nil, out
	}
	return w, out
}

// checkResults returns a children.Program.Check function for a single process. It accepts only
// results that loop.py or loop.cjs could send.
func checkResults() func(*children.Result) error {
	loaded := false
	return func(r *children.Result) error {
		isFailure := r.Code == tasks.Failed || r.Code == tasks.SetupFailed && !loaded
		loaded = true

		switch {
		case isFailure && r.Encoding == tasks.NoValue:
			return nil
		case r.Code != tasks.OK && r.Code != tasks.Failed && r.Code != tasks.NotFound:
			return fmt.Errorf("a result of code %s", r.Code)
		case r.Encoding != tasks.JSON || !json.Valid(r.Value):
			return errors.New("a result whose value is not JSON")
		}
		return nil
	}
}

// crashed returns the outcome of a call whose process has ended by itself.
func crashed(c *children.Crash) tasks.Outcome {
	exit := process.Exit{Status: c.Status, Signal: c.Signal, OutOfMemory: c.OutOfMemory}
	out := exit.Outcome(context.Background())
	if out.Code == tasks.OK {
		out.Code = tasks.Failed
		out.Fault = tasks.FaultTask
		out.Text = "exit status 0"
	}

	switch {
	case c.OutOfMemory != "":
	case !c.Ready:
		return tasks.Outcome{Code: tasks.SetupFailed, Text: "did not start (" + out.Text + ")"}
	default:
		out.Text += " before the function returned"
	}
	return out
}
