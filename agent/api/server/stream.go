package server

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/content"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
)

// noBeat is a value for eventStream.beat that is so long that no empty lines are ever written.
const noBeat = 100 * 365 * 24 * time.Hour

// An event with floodBytes of output shows that a task is printing as fast as it can. If the stream
// then runs out of events, it waits for floodPause, so that the next event is a large one.
const (
	floodBytes = 32 << 10
	floodPause = time.Millisecond
)

// eventStream writes StreamEvents to a client, one per line. It buffers all the events that are
// available, and flushes before it waits for more.
type eventStream struct {
	events        *jobs.Events
	isRaw         bool          // send output in the format of api.RawEvents
	beat          time.Duration // the time without events after which an empty line is written
	pause         time.Duration // a one-time delay in next, to let events accumulate
	rc            *http.ResponseController
	out           *bufio.Writer
	*json.Encoder // writes to out
}

func newEventStream(w http.ResponseWriter, r *http.Request, events *jobs.Events, beat time.Duration) *eventStream {
	isRaw := r.Header.Get("Accept") == api.RawEvents
	w.Header().Set("Content-Type", api.NDJSON)
	if isRaw {
		w.Header().Set("Content-Type", api.RawEvents)
	}

	rc := http.NewResponseController(w)
	rc.SetWriteDeadline(time.Time{}) // no deadline: a stream takes as long as its tasks
	out := bufio.NewWriterSize(w, 64<<10)
	return &eventStream{events: events, isRaw: isRaw, beat: beat, rc: rc, out: out, Encoder: encoder(out)}
}

// begin writes the first event.
func (s *eventStream) begin() error {
	return s.Encode(api.StreamEvent{Type: api.StreamSubmitted, Submitted: &s.events.Submitted})
}

func (s *eventStream) write(ev api.StreamEvent) error {
	if len(ev.DataBase64) >= floodBytes {
		s.pause = max(s.pause, floodPause)
	}

	if s.isRaw && len(ev.DataBase64) > 0 {
		fmt.Fprintf(s.out, "%c%d\n", api.RawMark, len(ev.DataBase64)) // Encode returns the error
		s.out.Write(ev.DataBase64)
		ev.DataBase64 = nil
	}
	return s.Encode(ev)
}

// end writes an error as the last event. If that fails, the client is gone.
func (s *eventStream) end(err error) {
	s.Encode(api.StreamEvent{Type: api.StreamError, Error: api.ErrorOf(err)})
	s.flush()
}

func (s *eventStream) flush() error {
	if err := s.out.Flush(); err != nil {
		return err
	}
	return s.rc.Flush()
}

// next returns the next event. It flushes the output before it waits.
func (s *eventStream) next(ctx context.Context) (api.StreamEvent, error) {
	ev, err := s.events.Next(jobs.NoWait)
	if err == nil || err == io.EOF {
		return ev, err
	}

	for {
		if err := s.flush(); err != nil {
			return ev, err
		}

		time.Sleep(s.pause)
		s.pause = 0

		beat, cancel := context.WithTimeout(ctx, s.beat)
		ev, err := s.events.Next(beat)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			return ev, err
		}
		s.out.WriteByte('\n') // Flush returns the error
	}
}

// run writes events until all results are written or the client is gone.
func (s *eventStream) run(ctx context.Context) {
	if err := s.begin(); err != nil {
		return
	}

	for {
		ev, err := s.next(ctx)
		switch {
		case err == io.EOF:
			s.flush()
			return
		case err != nil && ctx.Err() != nil: // the client is gone, or the agent ends and cuts the client off
			panic(http.ErrAbortHandler)
		case err != nil:
			s.end(err)
			return
		}

		if err := s.write(ev); err != nil {
			return
		}
	}
}

// answerEvents streams events to the client and then closes them. If err isn't nil, it only returns
// err.
func answerEvents(w http.ResponseWriter, r *http.Request, events *jobs.Events, err error) error {
	if err != nil {
		return err
	}
	defer events.Close()

	if lines := events.Received(); lines != nil {
		w.Header().Set("Content-Type", api.NDJSON)
		content.Copy(w, lines)
		return nil
	}

	newEventStream(w, r, events, noBeat).run(r.Context())
	return nil
}

func (h *handler) runEvents(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	q := r.URL.Query()
	attempt, err := readAttempt(q)
	if err != nil {
		return err
	}

	o := jobs.FollowOptions{Past: !isOn(q, "follow", true), Muted: !isOn(q, "output", true), Attempt: attempt}
	o.View = r.Header.Get(api.ViewHeader)
	events, err := h.jobs.Follow(r.Context(), refOf(r, id), o)
	return answerEvents(w, r, events, err)
}
