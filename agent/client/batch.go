package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// Batch is a run to which tasks can be added, with the stream of its events. Call Add and Seal in
// one goroutine and Next in another: both wait for the agent, which accepts tasks only as fast as
// Next reads results. The error of Next can be an *schema.Error about an added task; the event that
// Next returns with it has the index of this task. The agent then accepts no more tasks, and Next
// continues with the accepted ones. Close must be called.
type Batch struct {
	*Stream
	in *lines
}

// ErrBatchEnded is the error of Add when the agent accepts no more tasks. Next returns the reason.
var ErrBatchEnded = errors.New("the agent accepts no more tasks for this batch")

// OpenBatch begins a batch. Unfinished tasks are cancelled if ctx ends, or if the stream is closed
// before its end.
func (c *Client) OpenBatch(ctx context.Context, r schema.BatchRequest) (*Batch, error) {
	in := newLines()
	in.head = r
	if err := in.add(r); err != nil {
		return nil, err
	}

	// net/http waits until its read of in returns, even after ctx has ended.
	stop := context.AfterFunc(ctx, func() { in.Close() })
	defer stop()

	watched, unwatch := whenDisconnected(ctx, func() { in.Close() })
	defer unwatch()

	s, err := c.stream(watched, http.MethodPost, "/v1/batches", nil, in)
	if err != nil {
		in.Close() // ends that read
		return nil, err
	}
	return &Batch{Stream: s, in: in}, nil
}

// HandOver submits a detached run of the tasks that add sends, each an *schema.BatchTask. It returns when all of them are
// on the disk of the agent. If add returns an error, or ctx ends, none of them is left.
func (c *Client) HandOver(ctx context.Context, r schema.BatchRequest, add func(send func(task any) error) error) (s schema.Submitted, err error) {
	r.Detached = true

	in := newLines()
	in.head = r
	defer in.Close()
	if err := in.add(r); err != nil {
		return s, err
	}

	stop := context.AfterFunc(ctx, func() { in.end(context.Cause(ctx)) })
	defer stop()

	go func() { in.end(add(in.add)) }() // nothing waits for it: add may read from a terminal
	s, err = ask[schema.Submitted](ctx, c, http.MethodPost, "/v1/batches", nil, in)

	// If the body ended early, its cause explains the error best.
	if cause := context.Cause(in.open); err != nil && cause != nil && !errors.Is(cause, ErrBatchEnded) {
		err = cause
	}
	return s, err
}

// Add sends a task. It waits while the agent accepts none.
func (b *Batch) Add(t *schema.BatchTask) error { return b.in.add(t) }

// Next is Stream.Next. After an error of the agent, Add sends no more tasks.
func (b *Batch) Next() (schema.StreamEvent, error) {
	e, err := b.Stream.Next()
	if e.Type == schema.StreamError {
		b.in.end(nil)
	}
	return e, err
}

// Seal tells the agent that no more tasks follow. Next returns io.EOF after the last result.
func (b *Batch) Seal() { b.in.end(nil) }

// Close ends the stream.
func (b *Batch) Close() error {
	b.in.Close()
	return b.Stream.Close()
}

// maxWaitingLines is the number of lines that may wait to be sent.
const maxWaitingLines = 128

// lines is the body of a batch: values as lines of JSON. Lines that are added while others are
// being sent are sent together.
type lines struct {
	head schema.BatchRequest // some of its fields travel as headers

	queue  chan []byte     // add waits while it is full
	open   context.Context // ends when no more lines are added; the cause is ErrBatchEnded unless lines are missing
	cancel context.CancelCauseFunc
	buf    bytes.Buffer // belongs to Read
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

// end ends the body. An error means that lines are missing.
func (l *lines) end(err error) { l.cancel(cmp.Or(err, ErrBatchEnded)) }

// Read waits until there are lines, and returns them. It returns the error of end, so that the agent notices
// that lines are missing.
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

// SetList stores the whole list of an open batch.
func (c *Client) SetList(ctx context.Context, run tasks.ID, list schema.ListRequest) error {
	return c.call(ctx, http.MethodPost, "/v1/runs/"+run.String()+"/list", list)
}

// Reusable asks which tasks would get an earlier result, see tasks.Options.Reuse.
func (c *Client) Reusable(ctx context.Context, r schema.ReusableRequest) (schema.Reusable, error) {
	return ask[schema.Reusable](ctx, c, http.MethodPost, "/v1/reusable", nil, r)
}
