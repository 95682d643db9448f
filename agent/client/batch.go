package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// Batch is a job to which tasks can be added while it runs, together with the stream of its events.
// Create one with Client.OpenBatch, and always close it.
//
// Call Add and Seal in one goroutine and Next in another, because the agent accepts tasks only as
// fast as Next reads results.
//
// If the agent rejects an added task, Next returns a *api.Error, along with an event that has
// the task's index. The agent then accepts no more tasks, but Next continues with those that were
// accepted.
type Batch struct {
	*Stream
	in *lines
}

// ErrBatchEnded is returned by Batch.Add when the agent accepts no more tasks. Batch.Next returns
// the reason.
var ErrBatchEnded = errors.New("the agent accepts no more tasks for this batch")

// OpenBatch starts a job to which tasks can be added with Batch.Add. The unfinished tasks are
// cancelled if ctx ends, or if the Batch is closed before its last result.
func (c *Client) OpenBatch(ctx context.Context, r api.BatchRequest) (*Batch, error) {
	in := newLines()
	in.head = r
	if err := in.add(r); err != nil {
		return nil, err
	}

	// net/http waits for its pending read of the request body, even after ctx has ended. Closing
	// the body ends that read.
	stop := context.AfterFunc(ctx, func() { in.Close() })
	defer stop()

	watched, unwatch := whenDisconnected(ctx, func() { in.Close() })
	defer unwatch()

	s, err := c.stream(watched, http.MethodPost, "/v1/batches", nil, in)
	if err != nil {
		in.Close() // unblocks the read by net/http
		return nil, err
	}
	return &Batch{Stream: s, in: in}, nil
}

// HandOver submits a batch that runs in the background. It calls add, which must call send with a
// *api.BatchTask for each task. HandOver returns when the agent or the keepers have all tasks on
// disk. If add returns an error, or ctx ends, all of them are discarded.
func (c *Client) HandOver(ctx context.Context, r api.BatchRequest, add func(send func(task any) error) error) (s api.Submitted, err error) {
	r.Detached = true

	in := newLines()
	in.head = r
	defer in.Close()
	if err := in.add(r); err != nil {
		return s, err
	}

	stop := context.AfterFunc(ctx, func() { in.end(context.Cause(ctx)) })
	defer stop()

	go func() { in.end(add(in.add)) }() // nothing waits for this goroutine, because add may be reading from a terminal
	s, err = ask[api.Submitted](ctx, c, http.MethodPost, "/v1/batches", nil, in)

	// If the body ended early, its cause explains the error best.
	if cause := context.Cause(in.open); err != nil && cause != nil && !errors.Is(cause, ErrBatchEnded) {
		err = cause
	}
	return s, err
}

// Add sends a task to the agent, and blocks while the agent isn't ready for more. It returns
// ErrBatchEnded once the batch accepts no more tasks.
func (b *Batch) Add(t *api.BatchTask) error { return b.in.add(t) }

// Next waits for the next event, and returns io.EOF after the last result. After it has returned an
// error from the agent, Add sends no more tasks.
func (b *Batch) Next() (api.StreamEvent, error) {
	e, err := b.Stream.Next()
	if e.Type == api.StreamError {
		b.in.end(nil)
	}
	return e, err
}

// Seal tells the agent that no more tasks follow. Next returns io.EOF after the last result.
func (b *Batch) Seal() { b.in.end(nil) }

// Close ends the batch's connection. The agent cancels any unfinished tasks.
func (b *Batch) Close() error {
	b.in.Close()
	return b.Stream.Close()
}

// maxWaitingLines is the number of lines that may wait to be sent.
const maxWaitingLines = 128

// lines is the request body of a batch, with one JSON value on each line. Lines that are added
// during a write are sent together in the next one.
type lines struct {
	head api.BatchRequest // some of its fields are sent as headers

	queue  chan []byte     // add waits while it is full
	open   context.Context // ends when no more lines are added; the cause is ErrBatchEnded unless lines are missing
	cancel context.CancelCauseFunc
	buf    bytes.Buffer // used only by Read
}

func newLines() *lines {
	open, cancel := context.WithCancelCause(context.Background())
	return &lines{queue: make(chan []byte, maxWaitingLines), open: open, cancel: cancel}
}

func (l *lines) add(v any) error {
	line, err := json.Marshal(v)
	if err != nil {
		return err
	}
	if err := context.Cause(l.open); err != nil {
		return err
	}

	select {
	case l.queue <- append(line, '\n'):
		return nil
	case <-l.open.Done():
		return context.Cause(l.open)
	}
}

// Close is called by net/http when it reads no more.
func (l *lines) Close() error {
	l.end(nil)
	return nil
}

// end closes the body for further lines. A non-nil err means that the batch is incomplete.
func (l *lines) end(err error) { l.cancel(cmp.Or(err, ErrBatchEnded)) }

// Read waits for lines and returns them. If end was called with an error, Read returns that error,
// so that the agent notices that the batch is incomplete.
func (l *lines) Read(p []byte) (int, error) {
	if l.buf.Len() == 0 {
		select {
		case line := <-l.queue:
			l.buf.Write(line)
		case <-l.open.Done():
		}
	}

	for l.buf.Len() < len(p) && len(l.queue) > 0 {
		l.buf.Write(<-l.queue)
	}

	if err := context.Cause(l.open); err != nil && err != ErrBatchEnded {
		return 0, err
	}
	return l.buf.Read(p) // io.EOF if it is empty
}

// SetList is for scagent's own commands. It stores the complete list of tasks of an open batch, so
// that a retry can run those that were never added.
func (c *Client) SetList(ctx context.Context, run tasks.ID, list api.ListRequest) error {
	return c.call(ctx, http.MethodPost, "/v1/runs/"+run.String()+"/list", list)
}

// Reusable is for scagent's own commands. It asks which tasks would get an earlier result instead
// of running (see tasks.Options.Reuse).
func (c *Client) Reusable(ctx context.Context, r api.ReusableRequest) (api.Reusable, error) {
	return ask[api.Reusable](ctx, c, http.MethodPost, "/v1/reusable", nil, r)
}
