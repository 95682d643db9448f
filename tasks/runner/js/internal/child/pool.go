package child

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/exec/helper"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

const (
	// maxCalls is how many scripts a child evaluates before it is replaced. Starting a new child
	// takes as much CPU time as a few hundred small scripts.
	maxCalls = 10_000
	// maxFrameBytes bounds a frame. A whole task has at most tasks.MaxSpecBytes.
	maxFrameBytes = 2 * tasks.MaxSpecBytes
	// startTimeout is how long a child may take to become ready.
	startTimeout = 10 * time.Second
)

// answerTimeout is how long a child may take to answer after its script was interrupted. The engine may be in the middle
// of one long step. Only tests change it.
var answerTimeout = time.Second

// Config configures a Pool.
type Config struct {
	Pool        *children.Pool // runs the children; closing it ends them
	Helper      string         // the name of the helper that calls Serve, see package helper
	User        *process.User  // nil: the agent's own user
	MemoryBytes int64          // how much memory a script may use; only Linux enforces it
}

// Script is the input of one evaluation.
type Script struct {
	Source string
	Args   []json.RawMessage
	Seed   [2]uint64 // seeds Math.random
}

// Pool evaluates scripts in child processes. It is safe for concurrent use.
type Pool struct {
	*children.Pool
	program children.Program
}

// New returns a Pool, which starts nothing before the first call. It fails if the program does not offer the helper.
func New(cfg Config) (*Pool, error) {
	cmd, err := helper.Command(cfg.Helper)
	if err != nil {
		return nil, err
	}

	program := children.Program{
		Name: "the script's process",
		Spec: process.Spec{
			Path: cmd.Path,
			Argv: cmd.Args,
			Env:  []string{fmt.Sprint(memoryEnv, "=", cfg.MemoryBytes)},
			User: cfg.User,
		},
		MaxFrameBytes: maxFrameBytes,
		MaxCalls:      maxCalls,
		Spare:         true,
		StartTimeout:  startTimeout,
		Check:         check,
		Crashed:       cfg.crashed,
	}
	return &Pool{Pool: cfg.Pool, program: program}, nil
}

// Call evaluates a script for an attempt in a child. It returns when nothing of the script runs any more.
func (p *Pool) Call(ctx context.Context, a *execution.Attempt, s *Script) tasks.Outcome {
	input, _ := tasks.Pack(s) // cannot fail for these fields
	if len(input) > maxFrameBytes {
		return tasks.Outcome{
			Code: tasks.BadInput,
			Text: fmt.Sprintf("the script and its arguments are too large: %d bytes, and the limit is %d; hint: pass the data in files", len(input), maxFrameBytes),
		}
	}
	return p.Pool.Call(ctx, &p.program, &children.Call{Attempt: a, Stdout: a.Stdout, Input: input, Grace: answerTimeout})
}

// check accepts only the results that a script can have.
func check(r *children.Result) error {
	failures := []tasks.Code{tasks.Failed, tasks.BadInput, tasks.Panic, tasks.Cancelled}
	switch {
	case slices.Contains(failures, r.Code) && r.Value == nil && r.Encoding == tasks.NoValue:
	case r.Code != tasks.OK:
		return fmt.Errorf("a result of code %s", r.Code)
	case r.Encoding != tasks.JSON || len(r.Value) > tasks.MaxValueBytes || !json.Valid(r.Value):
		return errors.New("a result whose value is not JSON, or is too long")
	}
	return nil
}
