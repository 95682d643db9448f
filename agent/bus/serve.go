package bus

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/membership/wake"
)

const (
	maxAnswers  = 64        // requests that are answered at once; further ones are rejected
	maxPatience = time.Hour // longest time that a request may take to answer
)

// errUnknown is the answer to a direct event if this node does not know the sender, or did not
// receive the sender's earlier events to all.
var errUnknown = errors.New("it doesn't know the sender, or hasn't received the sender's earlier events")

// errTwice is returned when a sender retries a request that this node has already received.
var errTwice = errors.New("the connection broke while it was answering")

// Handler returns the handler that serves other nodes below Path. The function sender returns the
// id of the node that made a request, or "" if the connection doesn't authenticate the node.
//
// GET /scagent/v1/bus/log?boot=B&from=NUMBER[&age=MS] returns the stored broadcasts from that
// number on, leaving out any that are older than age. The body consists of two uvarints and at most
// about 1 MiB of events. The first uvarint is the number of the first event that follows, or of the
// next event to be sent if none follows. The second is the number of the newest event. The status
// is 410 if the node has restarted since boot B.
//
// POST /scagent/v1/bus/event delivers a direct event to this node. Unless the status is 400 or
// 403, the response header Scagent-Lamport gives the receiver's Lamport time. These are the statuses:
//
//   - 200: delivered; the body is the reply, encoded like an event's data
//   - 400: not an event
//   - 403: the content type is wrong, or the request comes from a browser
//   - 409: not delivered, usually because the sender is unknown or its earlier events did not arrive
//   - 422: answering failed; the body is the error
//   - 501: nothing on this node answers such requests
//   - 503: too many requests
func (b *Bus) Handler(sender func(*http.Request) string) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+Path+"log", b.serveLog)
	mux.HandleFunc("POST "+Path+"event", func(w http.ResponseWriter, r *http.Request) { b.serveEvent(w, r, sender(r)) })
	return mux
}

// serveLog returns this node's stored broadcasts to another node, which requests them in pullOnce.
func (b *Bus) serveLog(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	from, fromErr := strconv.ParseUint(q.Get("from"), 10, 64)
	age, ageErr := strconv.ParseUint(cmp.Or(q.Get("age"), strconv.FormatInt(logAge.Milliseconds(), 10)), 10, 40)
	switch {
	case fromErr != nil || ageErr != nil:
		http.Error(w, "expected numbers", http.StatusBadRequest)
		return
	case q.Get("boot") != b.cfg.Self.Boot:
		http.Error(w, "this agent has restarted", http.StatusGone)
		return
	}

	now := time.Now()
	b.mu.Lock()
	b.log.trim(now)
	items := b.log.since(now, from, time.Duration(age)*time.Millisecond, pullBytes)
	last := b.log.last
	b.mu.Unlock()

	first := last + 1
	if len(items) > 0 {
		first = items[0].seq
	}
	head := binary.AppendUvarint(binary.AppendUvarint(nil, first), last)

	// The answer shares the data with the log, because many nodes may request it at once.
	parts := net.Buffers{head}
	size := len(head)
	for i := range items {
		head := items[i].appendHead(nil, now)
		parts = append(parts, head, message.BytesOf(items[i].data))
		size += len(head) + items[i].data.Len()
	}

	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Content-Length", strconv.Itoa(size))
	parts.WriteTo(w) // after an error, the other node requests it again
}

// contentType is the media type of events and replies. Direct events are rejected without it,
// because a browser doesn't let another site's page send this type without permission.
const contentType = "application/octet-stream"

// serveEvent receives a direct event.
func (b *Bus) serveEvent(w http.ResponseWriter, r *http.Request, sender string) {
	fromBrowser := r.Header.Get("Origin") != "" || r.Header.Get("Sec-Fetch-Site") != ""
	if r.Header.Get("Content-Type") != contentType || fromBrowser {
		http.Error(w, "expected "+contentType+", and not from a browser", http.StatusForbidden)
		return
	}

	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxDirectBytes))
	if err != nil {
		http.Error(w, "the event is incomplete or too large", http.StatusBadRequest)
		return
	}

	e, err := decodeDirect(body)
	wrongSender := e.from == b.cfg.Self.ID || sender != "" && sender != e.from
	if err != nil || wrongSender {
		b.mu.Lock()
		b.stats.Malformed++
		b.mu.Unlock()
		http.Error(w, errMalformed.Error(), http.StatusBadRequest)
		return
	}

	// The server's read deadline is meant for the body, so clear it: the reply may take longer.
	http.NewResponseController(w).SetReadDeadline(time.Time{})
	ctx, cancel := context.WithTimeout(r.Context(), min(e.patience, maxPatience))
	defer cancel()
	defer context.AfterFunc(b.ctx, cancel)()

	d, err := b.receive(ctx, &e)
	w.Header().Set(clockHeader, strconv.FormatUint(b.lamport.Load(), 10))
	if err != nil {
		status := http.StatusConflict
		var own *AnswerError
		switch {
		case errors.Is(err, ErrNoAnswer):
			status = http.StatusNotImplemented
		case errors.Is(err, ErrBusy):
			status = http.StatusServiceUnavailable
		case errors.As(err, &own):
			status = http.StatusUnprocessableEntity
		}
		http.Error(w, err.Error(), status)
		return
	}

	w.Header().Set("Content-Type", contentType)
	w.Write(appendData(nil, d)) // an error means that the sender is gone
}

// receive delivers a direct event, and answers it if it is a request.
func (b *Bus) receive(ctx context.Context, e *direct) (message.Data, error) {
	event := Event{Name: e.item.name, From: e.from, Lamport: e.item.lamport, Data: e.item.data, Request: e.request}

	if e.from != b.cfg.Self.ID {
		if arrived := b.awaitEarlier(ctx, e.from, e.boot, e.after); !arrived {
			return message.Data{}, errUnknown
		}

		event.Boot = e.boot
		event.Number = e.number
		event.Direct = true
	}

	if err := b.deliver(e, event); err != nil || !e.request {
		return message.Data{}, err
	}

	d, err := b.answer(ctx, event)
	switch {
	case err == nil && d.Len() > MaxDataBytes:
		err = &AnswerError{fmt.Sprintf("the reply is too large: %d bytes, and the limit is %d", d.Len(), MaxDataBytes)}
	case err != nil && !errors.Is(err, ErrNoAnswer) && !errors.Is(err, ErrBusy):
		err = &AnswerError{err.Error()}
	}
	return d, err
}

// deliver passes a direct event to Config.Deliver. A duplicate is ignored, unless it is a request,
// for which deliver returns errTwice.
func (b *Bus) deliver(e *direct, event Event) error {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.ctx.Err() != nil {
		return ErrClosed
	}

	if e.from != b.cfg.Self.ID {
		switch s := b.streams[e.from]; {
		case s == nil || s.peer.Boot != e.boot:
			return errUnknown
		case s.direct.Old(e.number):
			return errors.New("the event took too long to arrive")
		case !s.direct.Seen(e.number):
			s.direct.Add(e.number)
		case e.request:
			return errTwice
		default:
			return nil
		}
		b.stats.Received++
	}

	b.lamport.advance(event.Lamport)
	b.cfg.Deliver(event)
	return nil
}

// answer calls Config.Answer, and waits for it until ctx ends. A call that ignores ctx counts
// towards maxAnswers until it returns.
func (b *Bus) answer(ctx context.Context, e Event) (message.Data, error) {
	if !wake.TryPut(b.answers, struct{}{}) {
		return message.Data{}, ErrBusy
	}

	done := make(chan Result, 1)
	go func() { // Close does not wait for it, because it may ignore ctx
		defer func() { <-b.answers }()
		d, err := b.cfg.Answer(ctx, e)
		done <- Result{Data: d, Err: err}
	}()

	select {
	case r := <-done:
		return r.Data, r.Err
	case <-ctx.Done():
		return message.Data{}, fmt.Errorf("it didn't answer in time: %w", context.Cause(ctx))
	}
}
