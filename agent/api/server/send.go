package server

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/bus"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// sendEvent sends an event on the bus. If the event asks for replies, it streams them as the
// response.
func (h *handler) sendEvent(w http.ResponseWriter, r *http.Request) error {
	var req api.SendRequest
	err := h.decode(w, r, maxEventBody, &req)
	var large *http.MaxBytesError
	tooLarge := errors.As(err, &large) || (err == nil && req.Data.Len() > api.MaxEventDataBytes)
	if tooLarge {
		return &api.Error{Code: api.CodeTooLarge, Message: "the event's data is larger than 1 MiB; hint: upload large files as task inputs instead", Status: http.StatusRequestEntityTooLarge}
	}
	if err != nil {
		return err
	}
	if err := checkSendRequest(&req); err != nil {
		return err
	}

	if req.Request {
		return h.requestEvent(w, r, req)
	}
	sent, err := h.b.SendEvent(r.Context(), req)
	return answer(w, sent, err)
}

// checkSendRequest returns an error for an invalid request, and sets the defaults.
func checkSendRequest(r *api.SendRequest) error {
	t := cmp.Or(r.Target, &tasks.Target{})
	t.All = t.All || len(t.On) == 0 && t.Where == ""
	r.Target = t

	if err := bus.Check(r.Event, *t); err != nil {
		return err
	}

	switch s := r.TimeoutSeconds; {
	case s != 0 && !r.Request:
		return api.BadRequest("timeout_seconds %v requires request, because only a request waits for replies", s)
	case s < 0 || s > api.MaxReplySeconds:
		return api.BadRequest("invalid timeout_seconds %v: expected at most %d, or 0 for %d", s, api.MaxReplySeconds, api.DefaultReplySeconds)
	case s == 0 && r.Request:
		r.TimeoutSeconds = api.DefaultReplySeconds
	}
	return nil
}

// requestEvent writes each reply as a line as soon as it arrives. It ends when the client is gone.
func (h *handler) requestEvent(w http.ResponseWriter, r *http.Request, req api.SendRequest) error {
	rc := http.NewResponseController(w)
	e := encoder(w)
	begun := false
	w.Header().Set("Content-Type", api.NDJSON)

	err := h.b.RequestEvent(r.Context(), req, func(reply api.Reply) error {
		begun = true
		rc.SetWriteDeadline(time.Now().Add(watchWrite)) // best effort: not every connection has a deadline
		err := e.Encode(reply)
		if invalid, ok := errors.AsType[*json.MarshalerError](err); ok {
			// A reply that JSON cannot express, such as a NaN from a Go program, fails only its own line.
			err = e.Encode(api.Reply{ID: reply.ID, Name: reply.Name, Error: "its reply can't be encoded as JSON: " + phrase.Clean(invalid.Err.Error())})
		}
		if err != nil {
			return err
		}
		return rc.Flush()
	})

	if err != nil && (begun || r.Context().Err() != nil) { // the client is gone, or the agent ends and cuts the client off
		panic(http.ErrAbortHandler)
	}
	return err
}
