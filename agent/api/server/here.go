package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
)

func (h *handler) here(w http.ResponseWriter, r *http.Request) error {
	list, err := h.b.tasksHere(r)
	return answer(w, append([]schema.HostTask{}, list...), err) // never null
}

func (h *handler) setAvailable(_ *http.Request, req schema.AvailableRequest) (any, error) {
	if err := req.Check(); err != nil {
		return nil, err
	}
	return h.b.changeAvailability(req)
}
