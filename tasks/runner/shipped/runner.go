package shipped

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/runner/function"
	"github.com/scagent/scagent/tasks/runner/process"
	"github.com/scagent/scagent/tasks/runner/workdir"
)

// maxIdle is how long a process waits for its next call, and a program for its next process. Only tests change it.
var maxIdle = time.Minute

// Runner runs functions: those of shipped programs, and the registered ones. It is safe for concurrent use.
type Runner struct {
	registered *function.Registry
	cfg        workdir.Config
	logger     *log.Logger
	ctx        context.Context // ends with Close, which kills all processes
	cancel     context.CancelCauseFunc
	wg         sync.WaitGroup // one for each process

	mu       sync.Mutex
	programs map[string]*program // by hash: those with processes
}

// program is a shipped program on this worker.
type program struct {
	hash       string
	installing chan struct{} // has a token while path is read or set
	path       string        // empty until the file is complete

	// Runner.mu guards these fields.
	users int     // processes that run or start, or have ended within maxIdle
	idle  []*proc // the one that was used last is at the end
}

// New returns a Runner. Its programs are files in cfg.Root.
func New(cfg workdir.Config, registered *function.Registry, logger *log.Logger) *Runner {
	r := &Runner{registered: registered, cfg: cfg, logger: logger, programs: map[string]*program{}}
	r.ctx, r.cancel = context.WithCancelCause(context.Background())
	return r
}

// Close kills all processes, and waits until they have exited.
func (r *Runner) Close() {
	r.mu.Lock()
	r.cancel(errKill)
	r.mu.Unlock()
	r.wg.Wait()
}

// Run runs the attempt. It returns when the function has returned, or its process has ended.
func (r *Runner) Run(ctx context.Context, a *tasks.Attempt) tasks.Outcome {
	if a.Task.Ship == "" {
		return r.registered.Run(ctx, a)
	}
	packed, err := function.Packed(ctx, a)
	if err != nil {
		return process.Failure(ctx, err)
	}
	p, err := r.acquire(ctx, a)
	if err != nil {
		return process.Failure(ctx, fmt.Errorf("the program of %s: %w", a.Task.Name, err))
	}
	out := p.call(ctx, a, packed, cmp.Or(a.Task.Grace, r.cfg.Grace))
	r.mu.Lock()
	defer r.mu.Unlock()
	if p.ctx.Err() != nil {
		p.conn.Close()
		return out
	}
	p.program.idle = append(p.program.idle, p)
	p.expiry.Reset(maxIdle)
	return out
}

// acquire returns an idle process of the attempt's program, or else a new one.
func (r *Runner) acquire(ctx context.Context, a *tasks.Attempt) (*proc, error) {
	content := &a.Task.Inputs[0].Content // the worker has checked the task
	r.mu.Lock()
	if r.ctx.Err() != nil {
		r.mu.Unlock()
		return nil, errors.New("the agent is closing")
	}
	g := r.programs[content.Blob]
	if g == nil {
		g = &program{hash: content.Blob, installing: make(chan struct{}, 1)}
		r.programs[g.hash] = g
	}
	if last := len(g.idle) - 1; last >= 0 {
		p := g.idle[last]
		g.idle = slices.Delete(g.idle, last, last+1)
		r.mu.Unlock()
		return p, nil
	}
	g.users++
	r.wg.Add(1)
	r.mu.Unlock()

	err := g.install(ctx, a, content, r.cfg.Root)
	var p *proc
	if err == nil {
		p, err = r.start(g, a)
	}
	if err != nil {
		r.release(g)
	}
	return p, err
}

// install copies the program to a file in dir, unless that was done.
func (g *program) install(ctx context.Context, a *tasks.Attempt, c *tasks.Content, dir string) error {
	select {
	case g.installing <- struct{}{}:
		defer func() { <-g.installing }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if g.path != "" {
		return nil
	}
	from, err := a.Open(ctx, c)
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := os.OpenFile(filepath.Join(dir, "program-"+g.hash), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o700)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	if err = errors.Join(err, to.Chmod(0o711), to.Close()); err != nil {
		os.Remove(to.Name())
		return err
	}
	g.path = to.Name()
	return nil
}

// retire ends a process if it is idle.
func (r *Runner) retire(p *proc) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := slices.Index(p.program.idle, p); i >= 0 {
		p.program.idle = slices.Delete(p.program.idle, i, i+1)
		p.kill()
		p.conn.Close()
	}
}

// release notes that a process has ended a while ago, or was not started. It removes the program after the last one.
func (r *Runner) release(g *program) {
	defer r.wg.Done()
	r.mu.Lock()
	defer r.mu.Unlock()
	g.users--
	if g.users == 0 {
		delete(r.programs, g.hash)
		os.Remove(g.path) // fails if it was not installed
	}
}
