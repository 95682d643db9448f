package shipped

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/runner/function"
)

// Runner runs Go functions, either in a binary that the caller has uploaded or from this agent's
// registry. It is safe for concurrent use.
type Runner struct {
	registered *function.Registry
	cfg        workdir.Config
	logger     *slog.Logger
	processes  *children.Pool

	mu       sync.Mutex
	programs map[string]*program // by hash; each is removed after children.MaxIdle without a call
}

// New returns a Runner. Its programs are files in cfg.Root.
func New(cfg workdir.Config, processes *children.Pool, registered *function.Registry, logger *slog.Logger) *Runner {
	return &Runner{
		registered: registered,
		cfg:        cfg,
		logger:     logger,
		processes:  processes,
		programs:   map[string]*program{},
	}
}

// Close removes the programs. The caller closes the pool first.
func (r *Runner) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, g := range r.programs {
		g.expiry.Stop()
		os.Remove(g.path) // fails if it was not installed
	}
}

// Run runs the attempt. It returns when the function has returned, or its process has ended.
func (r *Runner) Run(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	if a.Task.Ship == "" {
		return r.registered.Run(ctx, a)
	}

	content := &a.Task.Inputs[0].Content // the worker has checked the task
	g := r.acquire(content.Blob)
	defer r.release(g)
	if err := g.install(ctx, a, content); err != nil {
		return process.Failure(ctx, fmt.Errorf("the program of %s: %w", a.Task.Name, err))
	}

	input, err := packRequest(ctx, a)
	if err != nil {
		return process.Failure(ctx, err)
	}
	return r.processes.Call(ctx, &g.Program, &children.Call{
		Attempt: a,
		Stdout:  records{a.Logger},
		Input:   input,
		Grace:   cmp.Or(a.Task.Grace, r.cfg.Grace),
	})
}

// acquire returns the program with a hash for one call. The caller must call release.
func (r *Runner) acquire(hash string) *program {
	r.mu.Lock()
	defer r.mu.Unlock()
	g := r.programs[hash]
	if g == nil {
		g = newProgram(hash, &r.cfg, r.logger)
		g.expiry = time.AfterFunc(children.MaxIdle, func() { r.expire(g) })
		r.programs[hash] = g
	}
	g.calls++
	return g
}

func (r *Runner) release(g *program) {
	r.mu.Lock()
	defer r.mu.Unlock()
	g.calls--
	g.expiry.Reset(children.MaxIdle)
}

// expire removes a program, unless it is in use. Its processes end at the same time.
func (r *Runner) expire(g *program) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if g.calls == 0 && r.programs[g.hash] == g {
		delete(r.programs, g.hash)
		os.Remove(g.path) // fails if it was not installed
	}
}
