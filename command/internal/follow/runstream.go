package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
)

const (
	// maxWaitingEvents is how many events are read ahead of the printer. When the queue is
	// full, the reader waits, and the tasks wait for the reader.
	maxWaitingEvents = 64
	// pipeGrace is how long the command waits for cancelled tasks to end when its
	// standard output is closed.
	pipeGrace = 10 * time.Second
)

// ReadAhead is a queue between the stream of a run and the printer.
type ReadAhead struct {
	stop   func() error         // ends the stream
	events chan api.StreamEvent // closed after the last event
	Broken error                // of next; read it after events is closed
}

// StartReading reads events with next until that fails. stop must make next fail.
func StartReading(next func() (api.StreamEvent, error), stop func() error) *ReadAhead {
	a := &ReadAhead{stop: stop, events: make(chan api.StreamEvent, maxWaitingEvents)}
	go func() {
		defer close(a.events)
		for {
			e, err := next()
			if err != nil {
				a.Broken = err
				return
			}
			a.events <- e
		}
	}()
	return a
}

// PrintAll calls event with every event, and end after the last. Output of events that arrive together is written
// together, by flush, whose error ends the printing.
func (a *ReadAhead) PrintAll(event func(*api.StreamEvent), end func(), flush func() error) error {
	for e := range a.events {
		event(&e)
		if len(a.events) > 0 {
			continue
		}
		if err := flush(); err != nil {
			return err
		}
	}

	end()
	return flush()
}

// EachResult calls f with the result of each task, until next returns io.EOF or another error.
func EachResult(next func() (api.StreamEvent, error), f func(*api.StreamEvent)) error {
	for {
		switch e, err := next(); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case e.Type == api.StreamResult && e.Result != nil:
			f(&e)
		}
	}
}

// CancelRun cancels the tasks of a run whose output cannot be written, and waits for their
// last event, at most pipeGrace.
func (a *ReadAhead) CancelRun(c *client.Client, run tasks.ID) {
	ctx, cancel := context.WithTimeout(context.Background(), pipeGrace)
	defer cancel()

	if _, err := c.Cancel(ctx, run, tasks.StopCancel); err != nil {
		return
	}

	defer context.AfterFunc(ctx, func() { a.stop() })()
	for range a.events {
	}
}

// Close ends the stream and waits for the reader.
func (a *ReadAhead) Close() {
	a.stop()
	for range a.events {
	}
}

// CutShort is the error of a stream that broke before the tasks of a run had ended.
func CutShort(broken error, run tasks.ID) error {
	if broken == nil || errors.Is(broken, io.EOF) {
		broken = errors.New("the agent hung up")
	}
	return fmt.Errorf("%w; run %s may go on, see: scagent status %s", broken, run, run)
}

const (
	// RestartPatience is how long the agent of this host, or the agent that owns the tasks,
	// may take to restart.
	RestartPatience = transfer.RestartPatience
	// SayAfter is when a message says that the command waits for the agent.
	SayAfter = transfer.SayAfter
)

// Reopened is the type of an event that RunStream adds: events before it may be repeated.
const Reopened = "reopened"

// RunStream is the stream of a run or a task. When the stream breaks, NextEvent opens it again,
// because tasks survive a restart of their agent.
type RunStream struct {
	*client.Stream
	env    *cmdutil.Env
	open   func(context.Context, tasks.ID) (*client.Stream, error)
	id     tasks.ID
	ended  int       // tasks whose result was on this stream
	since  time.Time // when the stream broke; zero after the next event
	waited bool      // a message about this has been printed
	pause  time.Duration
}

// NewRunStream wraps the stream that open has returned for id.
func NewRunStream(e *cmdutil.Env, stream *client.Stream, id tasks.ID, open func(context.Context, tasks.ID) (*client.Stream, error)) *RunStream {
	return &RunStream{Stream: stream, env: e, open: open, id: id}
}

// NextEvent returns the next event, or io.EOF after the last result.
func (r *RunStream) NextEvent(ctx context.Context) (api.StreamEvent, error) {
	e, err := r.Next()
	switch {
	case err == nil:
		r.since = time.Time{}
		r.waited = false
		r.pause = 0
		if e.Type == api.StreamResult && e.Result != nil {
			r.ended++
		}
		return e, nil
	case errors.Is(err, io.EOF) && r.ended >= len(r.Submitted().Tasks):
		return e, io.EOF
	}

	return api.StreamEvent{Type: Reopened}, r.reopen(ctx, err)
}

// reopen opens the stream again. broken is the error of the old stream.
func (r *RunStream) reopen(ctx context.Context, broken error) error {
	run := r.Submitted().Run
	patience := cmp.Or(r.env.Patience, RestartPatience)
	r.since = cmp.Or(r.since, time.Now())

	for {
		if !wake.Wait(ctx, time.After(r.pause)) {
			return context.Cause(ctx)
		}
		r.pause = transfer.RestartPauses.Next(r.pause)

		s, err := r.open(ctx, r.id)
		switch past := time.Since(r.since); {
		case err == nil && past >= patience: // the stream breaks each time
			s.Close()
			return CutShort(broken, run)
		case err == nil:
			r.Close()
			r.Stream = s
			r.ended = 0
			return nil
		case ctx.Err() != nil || !transfer.Restarting(err):
			return err
		case past >= patience && cmdutil.HasCode(err, api.CodeOwnerAway):
			return err
		case past >= patience:
			return CutShort(broken, run)
		case past >= SayAfter && !r.waited:
			r.waited = true
			NoteWaiting(r.env, run, err)
		}
	}
}

// NoteWaiting says that the command waits for an answer about a run. failure is that of the last request.
func NoteWaiting(e *cmdutil.Env, run tasks.ID, failure error) {
	if api.IsAboutKeepers(failure) {
		e.Note("no answer about run %s; waiting for the leader of the keepers, see: scagent keep", run)
		return
	}
	e.Note("no answer about run %s; waiting for its agent to be back", run)
}
