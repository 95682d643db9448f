package server

import (
	"encoding/json"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/stream"
)

// putStream receives live standard input for tasks, and responds when the stream has ended.
func (h *handler) putStream(w http.ResponseWriter, r *http.Request) error {
	name, err := streamName(r)
	if err != nil {
		return err
	}

	rc := http.NewResponseController(w)
	rc.EnableFullDuplex() // an error is harmless, as in batch
	w.Header().Set("Connection", "close")

	body := &bodyReader{r: r.Body}
	err = h.b.PutStream(r.Context(), name, body)
	if body.err != nil {
		return api.BadRequest("the stream is incomplete: %v", body.err)
	}
	return answer(w, struct{}{}, err)
}

func streamName(r *http.Request) (string, error) {
	name := r.PathValue("name")
	if !tasks.IsHash(name) {
		return "", api.BadRequest("invalid stream name %.80q: expected 64 random hexadecimal digits", name)
	}
	return name, nil
}

// streamProgress says how much of an offered stream a task has read. With follow, it is what offers
// the stream.
func (h *handler) streamProgress(w http.ResponseWriter, r *http.Request) error {
	name, err := streamName(r)
	if err != nil {
		return err
	}

	streams, err := h.b.Streams()
	if err != nil {
		return err
	}
	if r.URL.Query().Get("follow") != "true" {
		return answer(w, streams.ProgressOf(name), nil)
	}

	w.Header().Set("Content-Type", api.NDJSON)
	rc := http.NewResponseController(w)
	streams.Watch(r.Context(), name, func(p stream.Progress) error { // it ends with the client or the agent
		if err := json.NewEncoder(w).Encode(p); err != nil {
			return err
		}
		return rc.Flush()
	})
	return nil
}
