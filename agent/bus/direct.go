package bus

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/membership/packet"
)

// Path is where Handler is served.
const Path = "/scagent/v1/bus/"

// direct is an event addressed to one node, sent as the body of a POST to Path+"event". The
// response's status says whether the node delivered the event, its body is the reply to a request,
// and its clockHeader gives the node's Lamport time.
//
//	size      field
//	1         version, currently 1
//	1         1 for a request, otherwise 0
//	1+n       sender's id, preceded by its length
//	1+n       sender's boot, preceded by its length
//	uvarint   number of the event among the sender's direct events, from 1
//	uvarint   after: seq of the sender's last broadcast, which the node delivers first
//	uvarint   ms that the sender waits for a reply
//	...       the event, see event.go
type direct struct {
	request    bool
	from, boot string
	number     uint64
	after      uint64
	patience   time.Duration
	item       item
}

const (
	directVersion = 1
	flagRequest   = 1
)

const clockHeader = "Scagent-Lamport"

// maxDirectBytes is an upper bound on the size of an encoded direct event or reply.
const maxDirectBytes = MaxDataBytes + 1024

func (e *direct) encode(now time.Time) []byte {
	var flags byte
	if e.request {
		flags = flagRequest
	}

	b := []byte{directVersion, flags}
	b = packet.AppendText(b, e.from)
	b = packet.AppendText(b, e.boot)
	b = binary.AppendUvarint(b, e.number)
	b = binary.AppendUvarint(b, e.after)
	b = binary.AppendUvarint(b, uint64(e.patience.Milliseconds()))
	return append(e.item.appendHead(b, now), message.BytesOf(e.item.data)...)
}

func decodeDirect(b []byte) (direct, error) {
	r := newReader(b)
	version := r.Byte()
	flags := r.Byte()
	e := direct{
		request:  flags == flagRequest,
		from:     r.Text(),
		boot:     r.Text(),
		number:   r.uvarint(),
		after:    r.uvarint(),
		patience: r.age(),
		item:     r.item(),
	}

	knownFormat := version == directVersion && flags <= flagRequest
	if !knownFormat || e.item.seq != 0 || e.number == 0 {
		r.Fail()
	}
	return e, r.end()
}

// maxPosts is how many nodes SendTo sends an event to at the same time.
const maxPosts = 256

// DefaultPatience is how long SendTo and Request wait for a node if ctx has no deadline.
const DefaultPatience = 10 * time.Second

// Result is the outcome of sending an event to one node. Err says why the node may not have
// received the event or, for a request, why there is no reply.
type Result struct {
	Peer Peer
	Data message.Data // the reply to a request
	Err  error
}

// SendTo sends an event to the given nodes, which may include this one, and waits until each has
// received it. Each node receives it at most once, after all of this node's earlier events. If ctx
// ends or a connection breaks while SendTo waits for a node, that node may or may not have received
// the event. Events from concurrent calls arrive in any order.
func (b *Bus) SendTo(ctx context.Context, to []Peer, name string, d message.Data) ([]Result, error) {
	results, err := b.post(ctx, to, name, d, false)
	if err != nil {
		return nil, err
	}

	all := make([]Result, 0, len(to))
	for r := range results {
		all = append(all, r)
	}
	return all, nil
}

// Request sends a request to the given nodes, and returns a channel that yields each node's result
// as soon as it is known. The channel is closed after the last result, at the latest when ctx ends.
// The delivery guarantees are the same as for SendTo.
func (b *Bus) Request(ctx context.Context, to []Peer, name string, d message.Data) (<-chan Result, error) {
	return b.post(ctx, to, name, d, true)
}

func (b *Bus) post(ctx context.Context, to []Peer, name string, d message.Data, request bool) (<-chan Result, error) {
	if err := b.admit(ctx, name, d, len(to)); err != nil {
		return nil, err
	}

	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(DefaultPatience)
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)

	b.mu.Lock()
	defer b.mu.Unlock()

	if b.ctx.Err() != nil {
		cancel()
		return nil, ErrClosed
	}

	b.direct++
	b.stats.SentDirect++
	now := time.Now()
	e := direct{
		request:  request,
		from:     b.cfg.Self.ID,
		boot:     b.cfg.Self.Boot,
		number:   b.direct,
		after:    b.log.last,
		patience: time.Until(deadline),
		item:     item{lamport: b.lamport.Add(1), at: now, name: name, data: d},
	}
	body := e.encode(now)

	results := make(chan Result, len(to))
	limit := maxPosts
	if request { // replies can be slow, so ask all nodes at once
		limit = len(to)
	}

	b.wg.Go(func() {
		defer close(results)
		defer cancel()
		defer context.AfterFunc(b.ctx, cancel)()

		var posts errgroup.Group
		posts.SetLimit(limit)
		for _, p := range to {
			posts.Go(func() error {
				r := Result{Peer: p}
				if p.ID != b.cfg.Self.ID {
					r.Data, r.Err = b.postOne(ctx, p, body, request)
				} else {
					r.Data, r.Err = b.receive(ctx, &e)
					if r.Err != nil && ctx.Err() != nil {
						r.Err = tooLate(ctx, now, request)
					}
				}
				results <- r
				return nil
			})
		}
		posts.Wait()
	})
	return results, nil
}

// postOne sends a direct event to a node, and retries once if the connection fails. If the
// connection times out, it keeps trying until ctx ends or the node leaves the pool. The receiver
// recognizes duplicates by the event's number.
func (b *Bus) postOne(ctx context.Context, p Peer, body []byte, request bool) (message.Data, error) {
	began := time.Now()
	present, cancel := b.cfg.While(ctx, p.ID)
	defer cancel()

	var err error
	for broken := 0; broken < 2 && present.Err() == nil; {
		var d message.Data
		d, err = b.postOnce(present, p, body)
		if !errors.Is(err, errBroken) {
			return d, err
		}
		if !errors.Is(err, context.DeadlineExceeded) {
			broken++
		}
	}

	switch {
	case b.ctx.Err() != nil:
		err = ErrClosed
	case ctx.Err() != nil:
		err = tooLate(ctx, began, request)
	case present.Err() != nil:
		err = ErrGone
	}
	return message.Data{}, err
}

// tooLate returns the error for a node that had not answered when ctx ended.
func tooLate(ctx context.Context, began time.Time, request bool) error {
	what := "answer"
	if request {
		what = "reply"
	}
	return &lateError{fmt.Sprintf("no %s within %v", what, time.Since(began).Round(time.Millisecond)), context.Cause(ctx)}
}

// lateError is a timeout message that wraps a context's cause without printing it.
type lateError struct {
	text  string
	cause error
}

func (e *lateError) Error() string { return e.text }
func (e *lateError) Unwrap() error { return e.cause }

// errBroken means that a connection failed before the whole answer arrived.
var errBroken = errors.New("not reached")

// exchange sends a request to another node, and reads up to limit bytes of the answer.
func (b *Bus) exchange(ctx context.Context, method, target string, body []byte, limit int64) (*http.Response, []byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	req.Header.Set("Content-Type", contentType)

	res, err := b.cfg.Client.Do(req)
	if err != nil {
		return nil, nil, errors.Unwrap(err) // drop the *url.Error, whose URL means nothing to users
	}
	defer res.Body.Close()

	answer, err := io.ReadAll(io.LimitReader(res.Body, limit))
	return res, answer, err
}

func (b *Bus) postOnce(ctx context.Context, p Peer, body []byte) (message.Data, error) {
	res, answer, err := b.exchange(ctx, http.MethodPost, "http://"+p.ID+Path+"event", body, maxDirectBytes)
	if err != nil {
		return message.Data{}, fmt.Errorf("%w: %w", errBroken, err)
	}

	if lamport, err := strconv.ParseUint(res.Header.Get(clockHeader), 10, 64); err == nil {
		b.lamport.advance(lamport)
	}

	text := strings.TrimSpace(fmt.Sprintf("%.500s", answer))
	switch res.StatusCode {
	case http.StatusOK:
		r := newReader(answer)
		d := r.data()
		return d, r.end()
	case http.StatusNotImplemented:
		return message.Data{}, ErrNoAnswer
	case http.StatusServiceUnavailable:
		return message.Data{}, ErrBusy
	case http.StatusUnprocessableEntity:
		return message.Data{}, &AnswerError{text}
	}
	return message.Data{}, fmt.Errorf("%s: %s", res.Status, text)
}

// AnswerError is the error that Config.Answer of the receiver returned for a request.
type AnswerError struct{ Text string }

func (e *AnswerError) Error() string { return e.Text }
