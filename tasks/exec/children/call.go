package children

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// MaxTextBytes is the maximum length of Outcome.Text for a call.
const MaxTextBytes = 8 << 10

// watchDelay is how long a call runs before the agent and the child start watching for a request to
// stop it.
const watchDelay = 5 * time.Millisecond

// Call describes one call that a child process makes on behalf of an attempt.
type Call struct {
	Attempt *execution.Attempt // receives the call's standard error
	Stdout  io.Writer          // receives one Write per Write in the child; nil discards the output
	Input   []byte
	Grace   time.Duration // how long the child may take to answer after it is asked to stop
}

// Call runs call in one of g's processes, starting one if none is idle. It returns only when the
// call has completely finished or its process has exited.
func (p *Pool) Call(ctx context.Context, g *Program, call *Call) tasks.Outcome {
	if ctx.Err() != nil {
		return process.Failure(ctx, ctx.Err())
	}

	closing := tasks.Outcome{Code: tasks.Cancelled, Text: "stopped: the agent is closing"}
	c, err := p.get(g, call.Attempt)
	if err != nil && p.ctx.Err() != nil {
		closing.Fault = tasks.FaultStart
		return closing
	}
	if err != nil {
		return process.Failure(ctx, fmt.Errorf("start %s: %w", g.Name, err))
	}
	defer p.put(c)

	r, err := c.call(ctx, call)
	output := c.takeOutput()
	switch {
	case ctx.Err() != nil:
		return process.Failure(ctx, ctx.Err())
	case err == nil:
		return r.outcome()
	case p.ctx.Err() != nil:
		return closing
	case errors.As(err, new(violation)):
		return g.violated(err)
	case process.Exhausted(c.err):
		return process.Failure(ctx, c.err) // reported as tasks.Busy
	case c.err != nil:
		return process.Failure(ctx, fmt.Errorf("start %s: %v", g.Name, c.err)) // Internal, since the task didn't choose the file
	case c.exit.Stopped != 0 && c.ready:
		return tasks.Outcome{Code: tasks.Cancelled, Text: errKill.Error()}
	}

	out := g.Crashed(&Crash{Exit: c.exit, Output: string(output), Ready: c.ready})
	if out.Code != tasks.Failed { // with Failed, the outcome's text already gives the whole reason
		write(call.Attempt.Stderr, output)
	}
	return out
}

// violated returns the outcome of a call whose process has sent an invalid frame.
func (g *Program) violated(err error) tasks.Outcome {
	return tasks.Outcome{Code: tasks.Panic, Text: phrase.OneLine("panic: "+g.Name+" answered with "+err.Error(), MaxTextBytes)}
}

func (r *Result) outcome() tasks.Outcome {
	out := tasks.Outcome{
		Code:     r.Code,
		Text:     phrase.Clean(phrase.Cut(r.Text, MaxTextBytes)),
		Value:    r.Value,
		Encoding: r.Encoding,
	}
	if r.Final {
		out.Fault = tasks.FaultFinal
	}
	return out
}

// write writes output. It ignores errors, because a call continues even if nobody reads its output.
func write(w io.Writer, b []byte) {
	if w != nil && len(b) > 0 {
		w.Write(b)
	}
}

// call sends a call to the process and waits for its result. Afterwards the process is either ready
// for another call, marked as spent (interpreters only), or has exited.
func (c *proc) call(ctx context.Context, call *Call) (r *Result, err error) {
	c.calls++

	sent := make(chan struct{})
	done := make(chan struct{})
	unwatched := make(chan struct{})
	watcher := time.AfterFunc(watchDelay, func() {
		defer close(unwatched)
		c.watch(ctx, call, sent, done)
	})

	defer func() { // also after a panic in a writer
		close(done)
		if !watcher.Stop() {
			<-unwatched // a later stop would hit the next call
		}

		switch {
		case c.reusableAfter(r):
		case r != nil && c.warm != nil:
			c.warm.isSpent = true
		default:
			c.kill()
			<-c.exited
		}
	}()

	if !c.ready {
		err = c.awaitReady()
	}
	if err == nil {
		err = send(c.in, callFrame, call.Input)
	}
	close(sent)
	if err != nil {
		return nil, err
	}

	r, err = c.await(call)
	if err == io.EOF && c.warm != nil {
		<-c.exited // a named pipe closes before the exit, and a kill would hide the exit status
	}
	return r, err
}

// reusableAfter reports whether the process may take another call after returning r. r is nil if
// the call ended without a result.
func (c *proc) reusableAfter(r *Result) bool {
	if r == nil || r.Spent || r.Code == tasks.Panic {
		return false
	}
	return c.calls != c.program.MaxCalls
}

// await forwards the output of a call until its result frame comes, and returns the result.
func (c *proc) await(call *Call) (*Result, error) {
	for {
		kind, body, err := receive(c.answers, c.program.MaxFrameBytes)
		switch {
		case err != nil:
			return nil, err
		case kind == stdoutFrame:
			write(call.Stdout, body)
		case kind == stderrFrame:
			write(call.Attempt.Stderr, body)
		case kind == usageFrame && c.warm != nil:
			if _, err := binary.Decode(body, binary.BigEndian, c.warm.usage[:]); err != nil {
				return nil, violation("an invalid frame: the usage is incomplete")
			}
		case kind == resultFrame:
			return c.program.result(body)
		default:
			return nil, violation(fmt.Sprintf("a frame of kind %d", kind))
		}
	}
}

// watch stops a call when ctx ends, and kills the process if that is not enough. It returns after done is closed, or
// after the kill.
func (c *proc) watch(ctx context.Context, call *Call, sent, done <-chan struct{}) {
	select {
	case <-done:
		return
	case <-call.Attempt.Kill:
		c.kill()
		return
	case <-ctx.Done():
	}

	if c.warm != nil {
		c.stopBySignal(ctx, call)
		return
	}

	reason := process.Reason(ctx)
	if reason == tasks.StopKill {
		c.kill()
	}

	late := time.AfterFunc(call.Grace, c.kill)
	<-sent
	if reason != tasks.StopTimeout || !c.program.OwnTimeout {
		send(c.in, stopFrame, []byte{byte(reason)}) // fails if the process has exited
	}

	select {
	case <-done:
	case <-call.Attempt.Kill:
		c.kill()
	}

	if !late.Stop() {
		c.kill() // the timer may not have done so yet, and the process must not be called again
	}
}
