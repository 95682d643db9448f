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

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/bus/message"
)

// maxEventBytes limits a line of an EventStream. A byte of data takes at most six bytes in JSON,
// and the other fields of an event are far smaller.
const maxEventBytes = 6*schema.MaxEventDataBytes + 2<<20

// EventStream has the changes of members and tasks, and the events of the bus. Only one goroutine
// may use it, except for Close.
type EventStream struct {
	c     *Client
	ctx   context.Context
	body  io.ReadCloser
	lines *bufio.Scanner
}

// Events returns the events from now on or, if after is not 0, those after the event with that
// number. With patterns, it returns only events whose name matches one. A slow reader loses the
// oldest events, and reads an schema.EventMissed in their place. The agent hangs up on a client that
// does not read at all: call Events again with the number of the last event that was read.
func (c *Client) Events(ctx context.Context, after uint64, patterns ...message.Pattern) (*EventStream, error) {
	q := url.Values{}
	if len(patterns) > 0 {
		q.Set("event", join(patterns))
	}
	if after != 0 {
		q.Set("after", strconv.FormatUint(after, 10))
	}

	resp, err := c.do(ctx, http.MethodGet, "/v1/events", q, nil)
	if err != nil {
		return nil, err
	}

	s := &EventStream{c: c, ctx: ctx, body: resp.Body, lines: bufio.NewScanner(resp.Body)}
	s.lines.Buffer(nil, maxEventBytes)
	return s, nil
}

// Next waits for the next event. It returns io.EOF when the agent hangs up, because it ends or
// because the client did not read.
func (s *EventStream) Next() (schema.Event, error) {
	e := schema.Event{Data: new(message.Data)}
	for s.lines.Scan() {
		data, ok := strings.CutPrefix(s.lines.Text(), "data:")
		if !ok {
			continue // a comment, or the number or name, which the data has too
		}

		if err := json.Unmarshal([]byte(data), &e); err != nil {
			return e, fmt.Errorf("the agent at %s sent an invalid event: %w", s.c.addr, err)
		}

		schema.FillOlder(&e)
		return e, nil
	}

	if err := s.lines.Err(); err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
		return e, s.c.failed(s.ctx, err)
	}
	return e, io.EOF
}

// Close ends the stream.
func (s *EventStream) Close() error { return s.body.Close() }

// SendEvent sends an event on the bus. It returns how many nodes receive it, and which of the
// named or matching nodes do not.
func (c *Client) SendEvent(ctx context.Context, r schema.SendRequest) (schema.Sent, error) {
	r.Request = false
	return ask[schema.Sent](ctx, c, http.MethodPost, "/v1/events", nil, r)
}

// RequestEvent sends an event on the bus and yields the replies as they arrive. For each node
// that did not reply, it yields a Reply with the reason. It ends after an error. The request ends
// when the loop or ctx ends.
func (c *Client) RequestEvent(ctx context.Context, r schema.SendRequest) iter.Seq2[schema.Reply, error] {
	r.Request = true
	return askEach[schema.Reply](ctx, c, "/v1/events", r)
}
