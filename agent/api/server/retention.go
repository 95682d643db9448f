package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

func (h *handler) forget(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	var req api.ForgetRequest
	if err := h.decode(w, r, maxSmallBody, &req); err != nil {
		return err
	}

	forgotten, err := h.jobs.Forget(r.Context(), id, req)
	return answer(w, forgotten, err)
}

func (h *handler) storage(w http.ResponseWriter, r *http.Request) error {
	return answer(w, h.jobs.Storage(r.Context()), nil)
}
