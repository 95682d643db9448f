package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// exec runs a command inside a task.
func (h *handler) exec(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	var req schema.ExecRequest
	if err := h.decode(w, r, maxDataBody, &req); err != nil {
		return err
	}
	return h.session(w, r, id, schema.SessionRequest{Exec: &req})
}

// forward carries connections to a port of a task.
func (h *handler) forward(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	var req schema.ForwardRequest
	if err := h.decode(w, r, maxSmallBody, &req); err != nil {
		return err
	}
	return h.session(w, r, id, schema.SessionRequest{Forward: &req})
}

func (h *handler) session(w http.ResponseWriter, r *http.Request, id tasks.ID, req schema.SessionRequest) error {
	if h.o.Session == nil {
		return notFound(r)
	}
	return h.o.Session(w, r, id, req)
}
