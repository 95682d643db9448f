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
)

const (
	// maxCalls bounds the memory that a process loses: the C library never frees the value of a variable.
	maxCalls = 200_000
	// maxFrameBytes bounds a result with its head.
	maxFrameBytes = tasks.MaxCalleeValueBytes + children.MaxTextBytes
)

// start returns a new process that has loaded the task's file, and the outcome of that. After a failure the process is nil.
func (r *Runner) start(ctx context.Context, a *tasks.Attempt, key string) (*children.Warm, tasks.Outcome) {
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

// loadInFirstFitting tries the interpreters for a task in turn. If none fits, the fault is the worker's.
func (r *Runner) loadInFirstFitting(ctx context.Context, a *tasks.Attempt, h *home) (*children.Warm, tasks.Outcome) {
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
	text := fmt.Sprintf("%s isn't available: %s; hint: install it, or use -interpreter or -image", wanted, strings.Join(reasons, ", "))
	out := tasks.Outcome{Code: tasks.SetupFailed, Fault: tasks.FaultStart, Text: text}
	out.Cause = &tasks.Cause{Code: tasks.CauseNoInterpreter, Program: programs[0]}
	addUsage(&out, &failed)
	return nil, out
}

// load starts one interpreter, and has it load the task's file.
func (r *Runner) load(ctx context.Context, a *tasks.Attempt, h *home, g *children.Program) (*children.Warm, tasks.Outcome) {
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

// checkResults returns the Check of one process. It accepts only the results that a loop sends.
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
