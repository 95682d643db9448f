package client

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/bus/message"
)

// maxEventBytes limits a line of an EventStream. A byte of data takes at most six bytes in JSON,
// and the other fields of an event are far smaller.
const maxEventBytes = 6*api.MaxEventDataBytes + 2<<20

// EventStream delivers the events of Client.Events: changes of members and tasks, and messages that
// members send. Only one goroutine may use it, except for Close.
type EventStream struct {
	c     *Client
	ctx   context.Context
	body  io.ReadCloser
	lines *bufio.Scanner
}

// Events opens a stream of the agent's events, which the caller must close. If after is 0, the
// stream starts with the next event, and otherwise after the event with that number. If patterns
// are given, it includes only the events whose name matches one of them.
//
// A slow reader loses the oldest events, and gets a api.EventMissed event in their place. The
// agent disconnects a client that doesn't read at all. To continue, call Events again with the
// number of the last event that was read.
func (c *Client) Events(ctx context.Context, after uint64, patterns ...message.Pattern) (*EventStream, error) {
	q := url.Values{}
	if len(patterns) > 0 {
		q.Set("event", join(patterns))
	}
	if after != 0 {
		q.Set("after", strconv.FormatUint(after, 10))
	}

	resp, err := c.doStream(ctx, http.MethodGet, "/v1/events", q, nil)
	if err != nil {
		return nil, err
	}

	s := &EventStream{c: c, ctx: ctx, body: resp.Body, lines: bufio.NewScanner(resp.Body)}
	s.lines.Buffer(nil, maxEventBytes)
	return s, nil
}

// Next waits for the next event. It returns io.EOF when the agent closes the stream, either because
// it is shutting down or because the client didn't read.
func (s *EventStream) Next() (api.Event, error) {
	e := api.Event{Data: new(message.Data)}
	for s.lines.Scan() {
		data, ok := strings.CutPrefix(s.lines.Text(), "data:")
		if !ok {
			continue // a comment, or the event's number or name, which the data line repeats
		}

		if err := json.Unmarshal([]byte(data), &e); err != nil {
			return e, fmt.Errorf("the agent at %s sent an invalid event: %w", s.c.addr, err)
		}

		return e, nil
	}

	if err := s.lines.Err(); err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
		return e, s.c.failed(s.ctx, err)
	}
	return e, io.EOF
}

// Close ends the stream.
func (s *EventStream) Close() error { return s.body.Close() }

// SendEvent sends an event to members of the pool, by default to all. It returns how many nodes
// receive the event, and which of the named or matching nodes don't.
func (c *Client) SendEvent(ctx context.Context, r api.SendRequest) (api.Sent, error) {
	r.Request = false
	return ask[api.Sent](ctx, c, http.MethodPost, "/v1/events", nil, r)
}

// RequestEvent sends an event to members of the pool, and yields their replies as they come in. For
// each node that doesn't reply, it yields a Reply with the reason. The sequence ends after an
// error. Leaving the loop or ending ctx cancels the request.
func (c *Client) RequestEvent(ctx context.Context, r api.SendRequest) iter.Seq2[api.Reply, error] {
	r.Request = true
	return askEach[api.Reply](ctx, c, "/v1/events", r)
}
