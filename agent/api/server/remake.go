package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// remake serves POST /v1/tasks/{id}/remake.
func (h *handler) remake(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	var req schema.RemakeRequest
	if err := h.decode(w, r, maxTaskBody, &req); err != nil {
		return err
	}

	state, err := h.jobs.Remake(r.Context(), id, req.Blobs, req.Round)
	return answer(w, state, err)
}
