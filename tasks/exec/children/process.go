package children

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
)

// maxOutputBytes is how much of what a process prints during a call is kept for the case that it crashes.
const maxOutputBytes = 32 << 10

// proc is a process of a program.
type proc struct {
	// These fields are constant.
	program *Program
	ctx     context.Context // ends when the process is killed, or has exited
	cancel  context.CancelCauseFunc
	in, out *os.File      // the agent's ends of its standard input and output
	printed io.Writer     // see Program.Output
	expiry  *time.Timer   // ends the process if it is idle then
	exited  chan struct{} // closed when exit and err are set

	exit process.Exit
	err  error // it was never started

	// Only the current call uses these fields.
	answers *bufio.Reader // of out
	ready   bool
	calls   int

	mu     sync.Mutex
	output []byte // the beginning of what it has printed since its last result
}

// startLocked starts a process, and does not wait for it.
func (p *Pool) startLocked(g *Program, a *tasks.Attempt) (*proc, error) {
	theirIn, in, errIn := os.Pipe()
	out, theirOut, errOut := os.Pipe()
	if err := errors.Join(errIn, errOut, p.ctx.Err()); err != nil {
		closeAll(theirIn, in, out, theirOut)
		return nil, err
	}

	c := &proc{
		program: g,
		in:      in,
		out:     out,
		answers: bufio.NewReader(out),
		printed: io.Discard,
		exited:  make(chan struct{}),
	}
	c.ctx, c.cancel = context.WithCancelCause(p.ctx)
	c.expiry = time.AfterFunc(MaxIdle, func() { p.retire(c) })
	if g.Output != nil {
		c.printed = g.Output(a)
	}

	spec := g.Spec
	spec.Env = append([]string{}, spec.Env...) // windows takes nil for the agent's environment
	spec.Dir = "/"
	spec.Resident = true
	spec.Stdin = theirIn
	spec.Stdout = theirOut
	spec.Stderr = c

	p.wg.Go(func() {
		c.exit, c.err = process.Run(c.ctx, &spec)
		c.kill()
		p.retire(c)
		closeAll(theirIn, theirOut)

		deadline := time.Now().Add(time.Second) // a descendant that was not found may still have the pipes
		in.SetDeadline(deadline)
		out.SetDeadline(deadline)
		close(c.exited)
	})
	return c, nil
}

// closeAll closes files, which may be nil.
func closeAll(files ...*os.File) {
	for _, f := range files {
		f.Close()
	}
}

func (c *proc) kill() { c.cancel(errKill) }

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

	for {
		line, err := c.answers.ReadSlice('\n')
		if string(line) == readyLine {
			c.ready = true
			return nil
		}

		if string(line) != "\n" { // Serve ends the line before readyLine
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
