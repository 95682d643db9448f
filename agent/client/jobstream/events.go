package jobstream

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"time"

	"github.com/scagent/scagent/agent/api"
)

// Stream is a source of a job's events, such as a client.Stream.
type Stream interface {
	Submitted() api.Submitted
	Next() (api.StreamEvent, error)
	Close() error
}

// Events reads a job's events, and returns each of them once. If the stream breaks, it reopens it,
// because jobs survive a restart of their agent.
type Events struct {
	*Resumer   // if nil, a broken stream is an error
	Open       func(context.Context) (Stream, error)
	Stream     Stream // nil until it is opened, and after a break
	Past       bool   // the stream ends after the events so far, and doesn't follow the job
	Interrupts bool   // close the stream, from another goroutine, when Next's context ends
	Repeats

	broken  error       // the error that broke the last stream
	results int         // results read from the current stream
	unwatch func() bool // stops the context from closing the current stream
}

// errHungUp is the error of a stream that ends before its last result.
var errHungUp = errors.New("the agent closed the connection")

// Next returns the next new event, or io.EOF after the last.
func (l *Events) Next(ctx context.Context) (api.StreamEvent, error) {
	for l.Resumer == nil || l.gaveUp == nil {
		if e, ok := l.Pop(); ok {
			return e, nil
		}

		e, err := l.read(ctx)
		if err == nil {
			l.Push(&e)
			l.noteProgress()
			continue
		}
		if err == io.EOF { // only a bare io.EOF: a wrapped one means a broken connection
			return e, io.EOF
		}

		if l.Stream != nil {
			l.broken = err
		}
		l.Close()
		if l.Resumer != nil {
			err = l.BackOff(ctx, err)
		}
		if err != nil && Restarting(err) && !isOwnerAway(err) { // the original error says more than the failed attempts to reconnect
			err = cmp.Or(l.broken, err)
		}
		if errors.Is(err, io.EOF) { // callers must not mistake it for the end
			err = errors.New(err.Error())
		}
		if err != nil {
			return e, err
		}
	}
	return api.StreamEvent{}, errors.New("the download is incomplete; hint: the job's files are still stored, so fetch them again later")
}

func isOwnerAway(err error) bool {
	var rejected *api.Error
	return errors.As(err, &rejected) && rejected.Code == api.CodeOwnerAway
}

// NextResult returns the next new event that contains a task's result, and skips all others.
func (l *Events) NextResult(ctx context.Context) (api.StreamEvent, error) {
	for {
		if e, err := l.Next(ctx); err != nil || e.Result != nil {
			return e, err
		}
	}
}

// noteProgress resets the Resumer's timeout if a new event has arrived.
func (l *Events) noteProgress() {
	if l.Resumer != nil && len(l.fresh) > 0 {
		l.Progress()
	}
}

// read returns the next event, and opens the stream if necessary. A reopened stream starts again
// from the first event.
func (l *Events) read(ctx context.Context) (api.StreamEvent, error) {
	if l.Stream == nil {
		stream, err := l.Open(ctx)
		if err != nil {
			return api.StreamEvent{}, err
		}

		l.Stream = stream
		l.results = 0
		l.Rewind()
	}

	if l.unwatch == nil && l.Interrupts {
		stream := l.Stream
		l.unwatch = context.AfterFunc(ctx, func() { stream.Close() })
	}

	began := time.Now()
	e, err := l.Stream.Next()
	if l.Resumer != nil && time.Since(began) >= SayAfter { // the stream was quiet, and not broken
		l.Progress()
	}

	if e.Result != nil {
		l.results++
	}
	if err == io.EOF && !l.Past && l.results < len(l.Stream.Submitted().Tasks) {
		err = errHungUp
	}
	return e, err
}

// Close ends the present stream. Next opens another one.
func (l *Events) Close() {
	if l.unwatch != nil {
		l.unwatch()
		l.unwatch = nil
	}
	if l.Stream != nil {
		l.Stream.Close()
		l.Stream = nil
	}
}

// Forget forgets that t's result was returned, so that Next can return it again.
func (l *Events) Forget(t *api.TaskStatus) { delete(l.ended, seenKey{t.ID, t.Index}) }

// Rest returns a new Events that reads the job's events up to now, and skips the tasks whose
// results l has already returned.
func (l *Events) Rest() *Events {
	rest := &Events{Resumer: l.Resumer, Open: l.Open, Past: true}
	rest.ended = maps.Clone(l.ended)
	return rest
}
