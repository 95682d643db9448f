package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api"
)

func (h *handler) keepers(w http.ResponseWriter, r *http.Request) error {
	if err := h.b.Owners().locator().CheckAskKeepers(); err != nil {
		return err
	}
	return answer(w, h.b.Keepers(r.Context()), nil)
}

func (h *handler) keep(r *http.Request, req api.KeepRequest) (any, error) {
	hosts := len(req.Hosts) > 0
	if req.None && req.Recover || hosts == (req.None || req.Recover) {
		return nil, api.BadRequest("expected exactly one of hosts, none and recover")
	}

	if err := h.b.Keep(r.Context(), req); err != nil {
		return nil, err
	}
	return h.b.Keepers(r.Context()), nil
}
