package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// exec runs a command inside a task.
func (h *handler) exec(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	var req api.ExecRequest
	if err := h.decode(w, r, maxDataBody, &req); err != nil {
		return err
	}
	return h.b.ServeSession(w, r, id, api.SessionRequest{Exec: &req})
}

// forward carries connections to a port of a task.
func (h *handler) forward(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	var req api.ForwardRequest
	if err := h.decode(w, r, maxSmallBody, &req); err != nil {
		return err
	}
	return h.b.ServeSession(w, r, id, api.SessionRequest{Forward: &req})
}
