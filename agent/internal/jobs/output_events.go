package jobs

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/wire"
)

// Events is a stream of the events of a job's tasks. The events of each task are in order. It isn't
// safe for concurrent use, and the caller must close it.
type Events struct {
	Submitted api.Submitted
	source    eventSource
}

// eventSource is the implementation behind Events, which depends on where the events come from.
type eventSource interface {
	Next(ctx context.Context) (api.StreamEvent, error)
	Close()
}

// Next waits for the next event, and returns io.EOF after the last one. If the events come from
// another node, ctx is ignored, and only the context of the operation that returned e can interrupt
// the wait.
func (e *Events) Next(ctx context.Context) (api.StreamEvent, error) { return e.source.Next(ctx) }

// Close ends the events. The tasks continue.
func (e *Events) Close() { e.source.Close() }

// Received returns the raw JSON lines that another node is sending, starting with the first, for a
// caller to read instead of calling Next. It returns nil if the events come from this agent.
func (e *Events) Received() io.Reader {
	if r, ok := e.source.(*receivedEvents); ok {
		return io.MultiReader(bytes.NewReader(r.first), r.decoder.Buffered(), r.body)
	}
	return nil
}

// NoWait is a context that is already canceled. Pass it to Events.Next to get only the events that
// this agent has ready, without blocking.
var NoWait = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// follower is a master.Follower or a master.JobFollower.
type follower interface {
	Next(ctx context.Context) (master.Event, error)
	Close()
}

// ownEvents are events of this agent.
type ownEvents struct {
	follower
	past bool // stop after the last stored event instead of waiting for more
}

func (o ownEvents) Next(ctx context.Context) (api.StreamEvent, error) {
	if o.past {
		ctx = NoWait
	}

	ev, err := o.follower.Next(ctx)
	if o.past && errors.Is(err, context.Canceled) {
		err = io.EOF
	}
	if err != nil {
		return api.StreamEvent{}, err
	}
	return streamEvent(&ev), nil
}

var streamTypes = map[master.EventType]string{
	master.EventStarted: api.StreamStarted, master.EventOutput: api.StreamOutput, master.EventAgain: api.StreamAgain, master.EventResult: api.StreamResult, master.EventNotice: api.StreamNotice,
}

var streamNames = map[wire.Stream]string{wire.Stdout: "stdout", wire.Stderr: "stderr"}

func streamEvent(ev *master.Event) api.StreamEvent {
	s := api.StreamEvent{
		Type:     streamTypes[ev.Type],
		Task:     ev.Task,
		Retry:    ev.Retry,
		Index:    ev.Index,
		Worker:   ev.Worker,
		WorkerID: ev.WorkerID,
		Attempt:  ev.Attempt,
		Text:     ev.Text,
		Progress: ev.Progress,
		Failed:   ev.Failed,
		Detach:   string(ev.Detach),
	}
	switch ev.Type {
	case master.EventOutput:
		s.Stream = streamNames[ev.Stream]
		s.DataBase64 = ev.Output
		s.CutBytes = ev.Cut
	case master.EventResult:
		st := api.StatusOf(ev.Result)
		s.Result = &st
	}
	return s
}

// receivedEvents are events of another node.
type receivedEvents struct {
	body    io.ReadCloser
	decoder *json.Decoder // reads from body
	first   json.RawMessage
}

// receiveEvents returns the events in the answer to a call.
func receiveEvents(res *http.Response, err error) (*Events, error) {
	if err != nil {
		return nil, err
	}

	r := &receivedEvents{body: res.Body, decoder: json.NewDecoder(res.Body)}
	var first struct{ Submitted api.Submitted }
	if err = r.decoder.Decode(&r.first); err == nil {
		err = json.Unmarshal(r.first, &first)
	}
	if err != nil {
		r.Close()
		return nil, brokenAnswer(err)
	}
	return &Events{Submitted: first.Submitted, source: r}, nil
}

func (r *receivedEvents) Next(context.Context) (e api.StreamEvent, _ error) {
	switch err := r.decoder.Decode(&e); {
	case err == io.EOF:
		return e, err
	case err != nil:
		return e, brokenAnswer(err)
	case e.Type == api.StreamError && e.Error != nil:
		return e, e.Error
	}

	return e, nil
}

func (r *receivedEvents) Close() { r.body.Close() }
