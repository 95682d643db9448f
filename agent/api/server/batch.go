package server

import (
	"context"
	"io"
	"net/http"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
)

// batchBeat is how long a batch's stream may be idle before an empty line is written. The write
// detects a client that has gone away, which reading can't do, because nothing is read while the
// batch is full.
const batchBeat = 5 * time.Second

// gatherTime is how long a busy batch collects events before sending them. Waking the client for
// every event would cost a tenth of the running time of a short program.
const gatherTime = 25 * time.Millisecond

func (h *handler) batch(w http.ResponseWriter, r *http.Request) error {
	if err := h.checkType(r, batchType(r)); err != nil {
		return err
	}

	rc := http.NewResponseController(w)
	// An error is harmless: either the connection is already full duplex, or the client gets its
	// response after it has sent everything.
	rc.EnableFullDuplex()

	// If the body is not read completely, net/http may read the rest after this
	// function has returned, and panics when it waits for the next request.
	w.Header().Set("Connection", "close")

	followed, err := h.openBatch(w, r)
	if err != nil {
		writeError(w, err)
	}
	if !followed {
		linger(w, r)
	}
	return nil
}

// openBatch reads a batch and writes the response, unless it returns an error. followed reports
// whether the response was an event stream.
func (h *handler) openBatch(w http.ResponseWriter, r *http.Request) (followed bool, err error) {
	req, lines, err := h.readBatch(w, r)
	if err != nil {
		return false, err
	}

	if req.HandsOver() {
		accepted, err := h.jobs.SubmitBatch(r.Context(), req, lines)
		return false, answer(w, accepted, err)
	}

	b, err := h.jobs.OpenBatch(r.Context(), req)
	if err != nil {
		return false, err
	}
	defer b.Close()

	followBatch(w, r, b, lines)
	return true, nil
}

// followBatch adds the tasks in lines to b, and meanwhile streams b's events to the client.
func followBatch(w http.ResponseWriter, r *http.Request, b *jobs.Batch, lines io.Reader) {
	ctx, cancel := context.WithCancel(r.Context())
	failed, fail := context.WithCancelCause(ctx) // also cancelled if the input is invalid
	added := make(chan struct{})                 // closed when all tasks were added, or one was rejected
	read := make(chan struct{})                  // closed when the body is no longer read
	go func() {
		defer close(read)
		if err := b.Add(ctx, lines); err != nil {
			fail(err)
		}
		close(added)
		b.Seal()
		// Drain the body, because closing a connection with unread data would lose the response.
		io.Copy(io.Discard, r.Body)
	}()

	s := batchStream{eventStream: newEventStream(w, r, &b.Events, batchBeat), ctx: ctx, failed: failed}
	patience := batchBeat // how long to wait for the end of the body
	complete := s.run(b)
	if !complete {
		b.Abandon()
		patience = 0
	}

	select {
	case <-added:
	default:
		if patience > 0 && !s.errorSent { // another request sealed the batch while this client was still sending
			s.end(tasks.ErrSealed)
		}
	}

	http.NewResponseController(w).SetReadDeadline(time.Now().Add(patience))
	cancel()
	<-read

	if !complete && b.Submitted.Rejoinable { // the client must not take this for the end of the batch
		panic(http.ErrAbortHandler)
	}
}

// batchStream writes the events of a batch.
type batchStream struct {
	*eventStream
	ctx       context.Context // ends when the client is gone
	failed    context.Context // also cancelled if the input is invalid
	errorSent bool            // the input's error has been sent to the client
}

// run writes the events, and reports whether all of them were written.
func (s *batchStream) run(b *jobs.Batch) bool {
	err := s.begin()
	for err == nil {
		wait := s.failed
		if s.errorSent {
			wait = s.ctx
		}

		out, nextErr := s.next(wait)
		switch {
		case nextErr == nil:
			if b.Busy() {
				s.pause = gatherTime
			}
		case !s.errorSent && s.failed.Err() != nil && s.ctx.Err() == nil:
			s.errorSent = true
			out = api.StreamEvent{Type: api.StreamError, Index: b.RejectedIndex(), Error: api.ErrorOf(context.Cause(s.failed))}
		case nextErr == io.EOF:
			return s.flush() == nil
		default:
			if s.ctx.Err() == nil { // the agent is stopping
				s.end(nextErr)
			}
			return false
		}

		err = s.write(out)
	}
	return false
}
