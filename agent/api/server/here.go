package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api"
)

func (h *handler) here(w http.ResponseWriter, r *http.Request) error {
	list, err := h.b.TasksHere(r.Context())
	return answer(w, append([]api.HostTask{}, list...), err) // never null
}

func (h *handler) setAvailable(_ *http.Request, req api.AvailableRequest) (any, error) {
	if err := req.Check(); err != nil {
		return nil, err
	}
	return h.b.ChangeAvailability(req)
}
