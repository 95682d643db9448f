package children

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

// maxOutputBytes is how much of what a process prints during a call is kept for the case that it crashes.
const maxOutputBytes = 32 << 10

// proc is one child process of a Program.
type proc struct {
	// These fields are constant.
	program *Program
	warm    *Warm              // the interpreter that owns the process; nil for a Go program
	killed  context.CancelFunc // closes Spec.Kill
	ctx     context.Context    // ends when the process is killed, or has exited
	cancel  context.CancelCauseFunc
	in, out *os.File      // the agent's ends of the pipes for frames
	printed io.Writer     // receives what the process prints; from Program.Output
	expiry  *time.Timer   // ends the process once it has been idle for MaxIdle
	exited  chan struct{} // closed when exit and err are set

	exit process.Exit
	err  error // why the process could not be started

	// Only the current call uses these fields.
	answers *bufio.Reader // reads from out
	ready   bool
	calls   int

	mu     sync.Mutex
	output []byte // the beginning of what it has printed since its last result
}

// startLocked starts a process, and does not wait for it.
func (p *Pool) startLocked(g *Program, a *execution.Attempt) (*proc, error) {
	theirIn, in, errIn := os.Pipe()
	out, theirOut, errOut := os.Pipe()
	if err := errors.Join(errIn, errOut, p.ctx.Err()); err != nil {
		closeAll(theirIn, in, out, theirOut)
		return nil, err
	}

	c := newProc(g, in, out)
	if g.Output != nil {
		c.printed = g.Output(a)
	}

	spec := g.Spec
	spec.Env = append([]string{}, spec.Env...) // on Windows, nil would mean the agent's environment
	spec.Dir = "/"
	spec.Stdin = theirIn
	spec.Stdout = theirOut
	spec.Stderr = c

	p.runLocked(c, &spec, theirIn, theirOut)
	return c, nil
}

func newProc(g *Program, in, out *os.File) *proc {
	return &proc{
		program: g,
		in:      in,
		out:     out,
		answers: bufio.NewReader(out),
		printed: io.Discard,
		exited:  make(chan struct{}),
	}
}

// runLocked runs the process in a goroutine. It closes the process's ends of the pipes after the exit.
func (p *Pool) runLocked(c *proc, spec *process.Spec, theirs ...*os.File) {
	killing, killed := context.WithCancel(p.ctx)
	c.killed = killed
	c.ctx, c.cancel = context.WithCancelCause(p.ctx)
	c.expiry = time.AfterFunc(MaxIdle, func() { p.retire(c) })

	spec.Resident = true
	spec.Kill = killing.Done()

	p.wg.Go(func() {
		c.exit, c.err = process.Run(c.ctx, spec)
		c.kill()
		p.retire(c)
		closeAll(theirs...)

		deadline := time.Now().Add(time.Second) // an escaped descendant may still hold the pipes open
		c.in.SetDeadline(deadline)
		c.out.SetDeadline(deadline)
		close(c.exited)
	})
}

// closeAll closes files, which may be nil.
func closeAll(files ...*os.File) {
	for _, f := range files {
		f.Close()
	}
}

func (c *proc) kill() {
	c.cancel(errKill)
	c.killed()
}

// close ends a process that is no longer used.
func (c *proc) close() {
	c.kill()
	c.expiry.Stop()
	closeAll(c.in, c.out)
}

// awaitReady reads the standard output of a new process up to readyLine.
func (c *proc) awaitReady() error {
	if d := c.program.StartTimeout; d > 0 {
		defer time.AfterFunc(d, c.kill).Stop()
	}

	awaitOpened(c.ctx, c.out)
	for {
		line, err := c.answers.ReadSlice('\n')
		if string(line) == readyLine {
			c.ready = true
			return nil
		}

		if string(line) != "\n" { // Serve prints a newline before readyLine
			c.Write(line)
		}
		if err != nil && err != bufio.ErrBufferFull {
			return err
		}
	}
}

// Write receives what the process prints.
func (c *proc) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.output = append(c.output, b[:min(len(b), maxOutputBytes-len(c.output))]...)
	return c.printed.Write(b)
}

// takeOutput returns the output that was kept, and forgets it.
func (c *proc) takeOutput() (b []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b = c.output
	c.output = nil
	return b
}
