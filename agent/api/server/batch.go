package server

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// batchBeat is the time without events after which an empty line is written. It detects
// clients that are gone: while the batch is full nothing is read from them.
const batchBeat = 5 * time.Second

// While a batch has more than manyOpen tasks, events gather for gatherTime after the result of a task with little output.
// Waking the client for each would take a tenth of the time of a short program.
const (
	manyOpen     = 500
	littleOutput = 4 << 10
	gatherTime   = 25 * time.Millisecond
)

func (h *handler) batch(w http.ResponseWriter, r *http.Request) error {
	if err := h.checkType(r, schema.NDJSON); err != nil {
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
	// The head is read twice, because the whole body may go on to the keepers.
	var begin bytes.Buffer
	req, options, err := newBatchInput(io.TeeReader(r.Body, &begin), h.b).head(r.Context())
	if err != nil {
		return false, err
	}
	if options.Command, err = typedCommand(r); err != nil {
		return false, err
	}
	if options.ClientHalt, err = clientHalt(r); err != nil {
		return false, err
	}

	body := io.MultiReader(&begin, r.Body)
	if req.Detached && !options.Ephemeral {
		if forwarded, err := h.o.Owners().submitToPool(w, r, &req.Options, func() io.Reader { return body }); forwarded {
			return false, err
		}
	}

	in := newBatchInput(body, h.b)
	in.next() // the head once more

	options.Durable = !options.Ephemeral
	options.Detached = req.Detached
	options.Unmatched = req.Detached
	options.Sources = sourcesOf(r, "")
	options.Packing = packingOf(r, "")

	b, f, err := h.b.APIBatch(req.Target, options, req.Limit)
	if err != nil {
		return false, err
	}

	first := schema.Submitted{
		Run:            b.ID(),
		From:           options.From,
		Several:        true,
		Tasks:          []schema.SubmittedTask{},
		TakesInputText: true,
		OlderWorkers:   olderWorkers(b),
	}
	if f == nil {
		err := handOver(b, in.add(r.Context(), b))
		var same *master.DuplicateError
		if errors.As(err, &same) {
			first, err = accepted(same.Run, err)
		}
		return false, answer(w, first, err)
	}
	defer f.Close()

	if r.Header.Get(schema.NoticesHeader) != "" {
		f.Notify()
	}
	followBatch(w, r, b, f, in, first, req.Kept)
	return true, nil
}

// followBatch adds the tasks of the body to a batch while it writes the events of the batch. kept is BatchRequest.Kept.
func followBatch(w http.ResponseWriter, r *http.Request, b schema.Batch, f *master.Follower, in *batchInput, first schema.Submitted, kept bool) {
	cutShort := func() {}
	if full, ok := b.(fullBatch); ok {
		cutShort = full.CutShort
	}

	ctx, cancel := context.WithCancel(r.Context())
	failed, fail := context.WithCancelCause(ctx) // also ends with an error in the input
	added := make(chan struct{})                 // closed when all tasks were added, or one was rejected
	read := make(chan struct{})                  // closed when the body is no longer read
	go func() {
		defer close(read)
		if err := in.add(ctx, b); err != nil {
			cutShort()
			fail(err)
		}
		close(added)
		b.Seal()
		// Closing a connection with unread data would lose the answer.
		io.Copy(io.Discard, r.Body)
	}()

	s := batchStream{eventStream: newEventStream(w, f, batchBeat), ctx: ctx, failed: failed, kept: kept}
	patience := batchBeat // how long to wait for the end of the body
	complete := s.run(first, in)
	if !complete {
		cutShort() // the client is gone
		b.Cancel(tasks.StopCancel)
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
}

// typedCommand returns the command in the CommandHeader of a request; it may be empty.
func typedCommand(r *http.Request) (string, error) {
	command, err := url.PathUnescape(r.Header.Get(schema.CommandHeader))
	if err != nil {
		return "", schema.BadRequest("the header %s is wrong: %v; write %% as %%25", schema.CommandHeader, err)
	}
	return tasks.Line(command), nil
}

// clientHalt returns the condition in the ClientHaltHeader of a request, or nil.
func clientHalt(r *http.Request) (*tasks.Halt, error) {
	text := r.Header.Get(schema.ClientHaltHeader)
	if text == "" {
		return nil, nil
	}

	halt, err := tasks.ParseHalt(text)
	if err != nil {
		return nil, schema.BadRequest("the header %s is %.80q; %v", schema.ClientHaltHeader, text, err)
	}
	return &halt, nil
}

// handOver starts a detached batch. If err says why tasks are missing, it cancels the batch.
func handOver(b schema.Batch, err error) error {
	if err == nil {
		err = b.(fullBatch).Commit()
	}
	if err != nil {
		b.Cancel(tasks.StopCancel)
	}
	return err
}

// batchInput reads the body of a batch.
type batchInput struct {
	lines *bufio.Scanner
	b     Backend
	index uint32       // of the next task; other goroutines read it after add has returned
	open  atomic.Int64 // tasks that were added, and whose results are not written yet
}

func newBatchInput(body io.Reader, b Backend) *batchInput {
	in := &batchInput{lines: bufio.NewScanner(body), b: b}
	in.lines.Buffer(nil, maxTaskBody)
	return in
}

// next returns the next line of the body.
func (in *batchInput) next() ([]byte, error) {
	if in.lines.Scan() {
		return in.lines.Bytes(), nil
	}

	switch err := in.lines.Err(); {
	case err == nil:
		return nil, io.EOF
	case errors.Is(err, bufio.ErrTooLong):
		return nil, &schema.Error{Code: schema.CodeTooLarge, Message: fmt.Sprintf("a line is longer than %d bytes; send large contents with PUT /v1/blobs", maxTaskBody),
			Status: http.StatusRequestEntityTooLarge}
	default:
		return nil, schema.BadRequest("the body did not arrive whole: %v", err)
	}
}

// head parses the first line.
func (in *batchInput) head(ctx context.Context) (req schema.BatchRequest, options tasks.Options, err error) {
	line, err := in.next()
	if err != nil && err != io.EOF {
		return req, options, err
	}

	if err := schema.Unmarshal(line, &req); err != nil {
		return req, options, err
	}
	imagesOf(ctx).target = req.Target
	options, err = parseOptions(ctx, &req.Options)
	return req, options, err
}

// add adds the tasks of the other lines.
func (in *batchInput) add(ctx context.Context, b schema.Batch) error {
	for first := true; ; first = false {
		line, err := in.next()
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		}

		parsed, err := schema.ParseBatchTask(line)
		if parsed.Index != nil {
			in.index = *parsed.Index
		}
		if err != nil {
			return err
		}

		t := parsed.Task
		if err := (&converter{ctx: ctx, b: in.b}).settle(&t); err != nil {
			return err
		}
		t.By = schema.UserOf(ctx)

		if first {
			b.Hold(&t) // the other tasks mostly use the same contents
		}
		if _, err := b.AddAt(ctx, in.index, &t); err != nil {
			return err
		}

		in.index++
		in.open.Add(1)
	}
}

// batchStream writes the events of a batch.
type batchStream struct {
	*eventStream
	ctx       context.Context // ends when the client is gone
	failed    context.Context // also ends with an error in the input
	errorSent bool            // that error was sent to the client
	kept      bool            // see BatchRequest
}

// run writes the events, and reports whether all of them were written.
func (s *batchStream) run(first schema.Submitted, in *batchInput) bool {
	err := s.begin(first)
	for err == nil {
		wait := s.failed
		if s.errorSent {
			wait = s.ctx
		}

		ev, nextErr := s.next(wait)
		var out schema.StreamEvent
		switch {
		case nextErr == nil:
			isResultOrNotice := ev.Type == master.EventResult || ev.Type == master.EventNotice
			if ev.Type == master.EventStarted || (s.kept && !isResultOrNotice) {
				continue
			}

			if r := ev.Result; r != nil {
				stillOpen := in.open.Add(-1)
				if stillOpen > manyOpen && r.StdoutBytes+r.StderrBytes < littleOutput {
					s.pause = gatherTime
				}
			}

			out = streamEvent(&ev)
			if out.Result != nil && !s.kept {
				dropOutput(out.Result)
			}
		case !s.errorSent && s.failed.Err() != nil && s.ctx.Err() == nil:
			s.errorSent = true
			out = schema.StreamEvent{Type: schema.StreamError, Index: int(in.index), Error: schema.ErrorOf(context.Cause(s.failed))}
		case nextErr == io.EOF:
			return s.flush() == nil
		default:
			if s.ctx.Err() == nil { // the agent ends
				s.end(nextErr)
			}
			return false
		}

		err = s.Encode(out)
	}
	return false
}
