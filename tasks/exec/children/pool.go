package children

import (
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

// MaxIdle is how long a process waits for its next call. Only tests change it.
var MaxIdle = time.Minute

// Program describes how to start a set of interchangeable child processes. It may be used with only
// one Pool, and its fields must not change.
type Program struct {
	Name          string       // what error messages call the process
	Spec          process.Spec // how to start it; the Pool supplies the streams
	MaxFrameBytes uint32       // the largest frame body that a process may send
	MaxCalls      int          // a process is replaced after this many calls; 0: never
	// Spare keeps one extra process running from the first call on, so that a call doesn't have to
	// wait for a process to start.
	Spare bool
	// OwnTimeout means that the call's input includes its deadline, so the Pool sends the process
	// no stop frame on a timeout.
	OwnTimeout   bool
	StartTimeout time.Duration // how long a process may take to become ready before it is killed; 0: no limit

	// Output, if not nil, returns the writer that receives what a new process prints. Its argument
	// is the attempt that caused the process to start.
	Output func(*execution.Attempt) io.Writer
	// Check returns an error for a result that a process must not send.
	Check func(*Result) error
	// Crashed returns the outcome of a call whose process has ended by itself, or was not ready in time.
	Crashed func(*Crash) tasks.Outcome

	idle []*proc // most recently used last; guarded by Pool.mu
}

// Crash describes a process that ended in the middle of a call.
type Crash struct {
	process.Exit
	Output string // the beginning of what it has printed since its last result
	Ready  bool   // the process had already called Serve
}

// Pool manages the processes of programs. It is safe for concurrent use.
type Pool struct {
	ctx    context.Context // cancelled by Close, which kills all processes
	cancel context.CancelCauseFunc
	wg     sync.WaitGroup // one for each process

	mu   sync.Mutex // Close holds it while cancelling ctx, so that nothing starts afterwards
	warm warmSet
}

var errKill = &tasks.StopError{Reason: tasks.StopKill}

// New returns a Pool, which starts nothing before the first call.
func New() *Pool {
	p := &Pool{}
	p.ctx, p.cancel = context.WithCancelCause(context.Background())
	return p
}

// Close kills all processes, also in the middle of a call, and waits until they have exited. It may be called twice.
func (p *Pool) Close() {
	p.mu.Lock()
	p.cancel(errKill)
	p.mu.Unlock()

	p.wg.Wait()
}

// get returns a process for one call: an idle one, or else a new one. The caller returns it with put.
func (p *Pool) get(g *Program, a *execution.Attempt) (c *proc, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if last := len(g.idle) - 1; last >= 0 {
		c = g.idle[last]
		g.idle = slices.Delete(g.idle, last, last+1)
	} else if c, err = p.startLocked(g, a); err != nil {
		return nil, err
	}

	if g.Spare && len(g.idle) == 0 {
		if spare, err := p.startLocked(g, a); err == nil { // otherwise the next call reports the error
			g.idle = append(g.idle, spare)
		}
	}
	return c, nil
}

// put returns a process to the idle list after a call. If the process was killed, put closes it
// instead.
func (p *Pool) put(c *proc) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if c.ctx.Err() != nil {
		c.close()
		return
	}

	c.program.idle = append(c.program.idle, c)
	c.expiry.Reset(MaxIdle)
}

// retire ends a process if it is idle, and is not needed as a spare.
func (p *Pool) retire(c *proc) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if c.warm != nil {
		p.evictLocked(func(w *Warm) bool { return w == c.warm })
		return
	}

	g := c.program
	spare := g.Spare && len(g.idle) == 1 && c.ctx.Err() == nil
	if i := slices.Index(g.idle, c); i >= 0 && !spare {
		g.idle = slices.Delete(g.idle, i, i+1)
		c.close()
	}
}
