package js

import (
	"cmp"
	"context"
	"encoding/binary"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/runner/js/internal/child"
)

// DefaultMemoryBytes is the default of Config.MemoryBytes.
const DefaultMemoryBytes = 512 << 20

// Config configures the child processes. New sets its Helper field, and MemoryBytes defaults to
// DefaultMemoryBytes.
type Config = child.Config

// Runner runs JavaScript. It is safe for concurrent use.
type Runner struct {
	children *child.Pool // nil: scripts are evaluated in this process, without limits
	programs cache       // used only if children is nil
}

// New returns a Runner. It evaluates scripts in child processes if the program
// offers Child as a helper with the name Helper, see package helper.
func New(cfg Config) *Runner {
	cfg.Helper = Helper
	cfg.MemoryBytes = cmp.Or(cfg.MemoryBytes, DefaultMemoryBytes)
	children, _ := child.New(cfg) // fails if the program offers no helper
	return &Runner{children: children}
}

// Run runs the attempt. It returns when nothing of the attempt runs any more.
func (r *Runner) Run(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	s := &child.Script{Source: a.Task.Source, Args: a.Task.Args, Seed: seed(a)}
	if r.children == nil {
		return r.programs.evaluate(ctx, s, a.Stdout, a.Stderr)
	}
	return r.children.Call(ctx, a, s)
}

// seed returns a seed for Math.random that is different for each attempt.
func seed(a *execution.Attempt) [2]uint64 {
	return [2]uint64{
		binary.BigEndian.Uint64(a.ID[:8]) ^ uint64(a.N),
		binary.BigEndian.Uint64(a.ID[8:]),
	}
}
