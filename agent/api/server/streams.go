package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// putStream receives live standard input for tasks, and responds when the stream has ended.
func (h *handler) putStream(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("name")
	if !tasks.IsHash(name) {
		return api.BadRequest("invalid stream name %.80q: expected 64 random hexadecimal digits", name)
	}

	rc := http.NewResponseController(w)
	rc.EnableFullDuplex() // an error is harmless, as in batch
	w.Header().Set("Connection", "close")

	body := &bodyReader{r: r.Body}
	err := h.b.PutStream(r.Context(), name, body)
	if body.err != nil {
		return api.BadRequest("the stream is incomplete: %v", body.err)
	}
	return answer(w, struct{}{}, err)
}
