package server

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

const (
	// watchWrite limits how long one write to a client of /v1/events may block.
	watchWrite = 30 * time.Second
	// maxPatterns limits the number of patterns for one client, because every event is compared
	// with each of them.
	maxPatterns = 64
	// watchIdle is how long the stream may be idle before a comment is written, to detect a client
	// that has gone away.
	watchIdle = 15 * time.Second
)

// events sends server-sent events, see section 9.2 of the HTML standard.
func (h *handler) events(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	patterns, err := parsePatterns(q)
	if err != nil {
		return err
	}

	last := cmp.Or(r.Header.Get("Last-Event-ID"), q.Get("after"))
	feed := h.b.Feed()
	after := feed.Last()
	if last != "" {
		if after, err = strconv.ParseUint(last, 10, 63); err != nil {
			return api.BadRequest("invalid last event ID %.80q: expected a number", last)
		}
	}

	select {
	case h.watchers <- struct{}{}:
		defer func() { <-h.watchers }()
	default:
		return &api.Error{Code: api.CodeTooMany, Message: fmt.Sprintf("%d clients are already reading events, which is the limit; hint: stop one of them", maxWatchers), Status: http.StatusServiceUnavailable}
	}

	sub := feed.Subscribe(after, patterns...)
	defer sub.Close()

	if wantsUpdates(patterns) {
		stop := h.b.FollowFigures()
		defer stop()
	}

	w.Header().Set("Content-Type", "text/event-stream")
	rc := http.NewResponseController(w)
	send := func(format string, a ...any) bool {
		rc.SetWriteDeadline(time.Now().Add(watchWrite)) // best effort: not every connection has a deadline
		_, err := fmt.Fprintf(w, format, a...)
		if err != nil {
			return false
		}
		return rc.Flush() == nil
	}

	var data bytes.Buffer
	for ok := send(": events follow\n\n"); ok; {
		idle, cancel := context.WithTimeoutCause(r.Context(), watchIdle, errIdle)
		e, err := sub.Next(idle)
		cancel()

		switch {
		case err == nil:
			data.Reset()
			if err := encoder(&data).Encode(e); err != nil { // its data can't be encoded as JSON, such as a NaN
				e = api.Event{Seq: e.Seq, Time: e.Time, Event: api.EventMissed, Missed: 1}
				encoder(&data).Encode(e) // cannot fail for this event
			}
			ok = send("id: %d\nevent: %s\ndata: %s\n", e.Seq, phrase.Clean(e.Event), &data) // the data ends with a newline
		case errors.Is(err, errIdle):
			ok = send(":\n\n")
		default:
			return nil // the client is gone, or the agent ends
		}
	}
	return nil
}

// wantsUpdates reports whether these patterns match the events that report a member's busy slots
// and load.
func wantsUpdates(patterns []message.Pattern) bool {
	matches := func(p message.Pattern) bool { return p.Match(string(membership.MemberUpdate)) }
	return patterns == nil || slices.ContainsFunc(patterns, matches)
}

// parsePatterns returns the event patterns in the query, or nil if the client wants all events.
func parsePatterns(q url.Values) ([]message.Pattern, error) {
	if !q.Has("event") {
		return nil, nil
	}

	words := strings.Split(q.Get("event"), ",")
	if len(words) > maxPatterns {
		return nil, api.BadRequest("event has %d patterns, but the limit is %d", len(words), maxPatterns)
	}

	patterns := make([]message.Pattern, len(words))
	for i, word := range words {
		var err error
		if patterns[i], err = message.ParsePattern(word); err != nil {
			return nil, err
		}
	}
	return patterns, nil
}

var errIdle = errors.New("nothing happened")
