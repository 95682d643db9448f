package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/scagent/scagent/agent/api"
)

// Stream delivers the events of a job's tasks, such as their output and results. The events of each
// task are in order. Keep calling Next, because tasks that write a lot of output wait for the
// reader. Only one goroutine may use a Stream, except for Close.
type Stream struct {
	c         *Client
	ctx       context.Context
	body      io.ReadCloser
	events    eventReader
	submitted api.Submitted
}

// stream sends a request whose answer is a Stream, and reads the first event.
func (c *Client) stream(ctx context.Context, method, path string, query url.Values, body any) (*Stream, error) {
	resp, err := c.withHeader("Accept", api.RawEvents).doStream(ctx, method, path, query, body)
	if err != nil {
		return nil, err
	}

	s := &Stream{c: c, ctx: ctx, body: resp.Body, events: newEventReader(resp.Body)}
	e, err := s.Next()
	switch {
	case err == io.EOF:
		err = fmt.Errorf("the agent at %s closed the connection before it confirmed the job", c.addr)
	case err == nil && (e.Type != api.StreamSubmitted || e.Submitted == nil):
		err = fmt.Errorf("the program at %s isn't a scagent agent: its stream begins with %q", c.addr, e.Type)
	}
	if err != nil {
		s.Close()
		return nil, err
	}

	s.submitted = *e.Submitted
	return s, nil
}

// Submitted returns the IDs of the job and its tasks, which the agent sends at the start of the
// stream. For a batch, it doesn't list the tasks.
func (s *Stream) Submitted() api.Submitted { return s.submitted }

// Next waits for the next event. After the last result, it returns io.EOF. If the agent ends the
// stream early, the error is a *api.Error with the reason.
func (s *Stream) Next() (api.StreamEvent, error) {
	var e api.StreamEvent
	err := s.events.read(&e)
	switch {
	case err == io.EOF:
		return e, io.EOF
	case err != nil:
		return e, s.c.failed(s.ctx, err)
	case e.Type == api.StreamError && e.Error != nil:
		return e, e.Error
	}
	return e, nil
}

// Close ends the stream. The tasks continue.
func (s *Stream) Close() error { return s.body.Close() }

// doStream is like do, for a response that may have no end. Closing its body hangs up at once, and
// so ends a pending Read. net/http would first try to drain the body, which waits for that Read.
func (c *Client) doStream(ctx context.Context, method, path string, query url.Values, body any) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	resp, err := c.do(ctx, method, path, query, body)
	if err != nil {
		cancel(err)
		return nil, err
	}

	resp.Body = streamBody{resp.Body, cancel}
	return resp, nil
}

// streamBody is a response body that is closed by cancelling its request.
type streamBody struct {
	io.Reader
	cancel context.CancelCauseFunc
}

func (b streamBody) Close() error {
	b.cancel(http.ErrBodyReadAfterClose)
	return nil
}

// body is a response body that the caller reads as a stream. It converts read errors with
// Client.failed.
type body struct {
	io.ReadCloser
	c   *Client
	ctx context.Context
}

func (c *Client) open(ctx context.Context, path string, query url.Values) (io.ReadCloser, error) {
	resp, err := c.doStream(ctx, http.MethodGet, path, query, nil)
	if err != nil {
		return nil, err
	}
	return &body{resp.Body, c, ctx}, nil
}

func (b *body) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && err != io.EOF {
		err = b.c.failed(b.ctx, err)
	}
	return n, err
}
