package children

import (
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
)

// MaxIdle is how long a process waits for its next call. Only tests change it.
var MaxIdle = time.Minute

// Program describes processes that are interchangeable. It belongs to one Pool, and its fields are constant.
type Program struct {
	Name          string       // of a process, in errors
	Spec          process.Spec // without streams
	MaxFrameBytes uint32       // bounds the frames of a process
	MaxCalls      int          // a process is replaced after this many calls; 0: never
	// Spare keeps one process more than are in use, from the first call on. A call then does not wait for a start.
	Spare bool
	// OwnTimeout says that the input of a call has its deadline. The process then gets no stop for a timeout.
	OwnTimeout   bool
	StartTimeout time.Duration // a process is killed unless it is ready after this time; 0: never

	// Output returns the writer for what a new process prints. The attempt is the reason for its start. It may be nil.
	Output func(*tasks.Attempt) io.Writer
	// Check returns an error for a result that a process must not send.
	Check func(*Result) error
	// Crashed returns the outcome of a call whose process has ended by itself, or was not ready in time.
	Crashed func(*Crash) tasks.Outcome

	idle []*proc // the one that was used last is at the end; Pool.mu guards it
}

// Crash is the end of a process during a call.
type Crash struct {
	process.Exit
	Output string // the beginning of what it has printed since its last result
	Ready  bool   // it had called Serve
}

// Pool manages the processes of programs. It is safe for concurrent use.
type Pool struct {
	ctx    context.Context // ends with Close, which kills all processes
	cancel context.CancelCauseFunc
	wg     sync.WaitGroup // one for each process

	mu   sync.Mutex // Close ends ctx under it, so that nothing starts afterwards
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
func (p *Pool) get(g *Program, a *tasks.Attempt) (c *proc, err error) {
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

// put makes a process idle, unless it was killed.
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
