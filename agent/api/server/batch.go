package server

import (
	"context"
	"io"
	"net/http"
	"time"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
)

// batchBeat is the time without events after which an empty line is written. It detects
// clients that are gone: while the batch is full nothing is read from them.
const batchBeat = 5 * time.Second

// gatherTime is how long the events of a busy batch gather. Waking the client for each would take a tenth of the time of a
// short program.
const gatherTime = 25 * time.Millisecond

func (h *handler) batch(w http.ResponseWriter, r *http.Request) error {
	if err := h.checkType(r, batchType(r)); err != nil {
		return err
	}

	rc := http.NewResponseController(w)
	// An error does no harm: either the connection is full duplex anyway, or the client gets
	// its answer after it has sent everything.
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

// openBatch answers the request for a batch, unless it returns an error. followed reports that the answer was a stream.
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

// followBatch adds the tasks of the body to a batch while it writes the events of the batch.
func followBatch(w http.ResponseWriter, r *http.Request, b *jobs.Batch, lines io.Reader) {
	ctx, cancel := context.WithCancel(r.Context())
	failed, fail := context.WithCancelCause(ctx) // also ends with an error in the input
	added := make(chan struct{})                 // closed when all tasks were added, or one was rejected
	read := make(chan struct{})                  // closed when the body is no longer read
	go func() {
		defer close(read)
		if err := b.Add(ctx, lines); err != nil {
			fail(err)
		}
		close(added)
		b.Seal()
		// Closing a connection with unread data would lose the answer.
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
		if patience > 0 && !s.errorSent { // the run was sealed by another call, and the client still sends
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
	failed    context.Context // also ends with an error in the input
	errorSent bool            // that error was sent to the client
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
			out = schema.StreamEvent{Type: schema.StreamError, Index: b.RejectedIndex(), Error: schema.ErrorOf(context.Cause(s.failed))}
		case nextErr == io.EOF:
			return s.flush() == nil
		default:
			if s.ctx.Err() == nil { // the agent ends
				s.end(nextErr)
			}
			return false
		}

		err = s.write(out)
	}
	return false
}
