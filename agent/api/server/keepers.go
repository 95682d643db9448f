package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
)

// Keeping lists and changes the keepers.
type Keeping = jobs.Keeping

func (h *handler) keepers(w http.ResponseWriter, r *http.Request) error {
	if h.o.Keeping == nil {
		return notFound(r)
	}
	if err := h.o.Owners().locator().CheckAskKeepers(); err != nil {
		return err
	}
	return answer(w, h.o.Keeping.Keepers(r.Context()), nil)
}

func (h *handler) keep(r *http.Request, req api.KeepRequest) (any, error) {
	hosts := len(req.Hosts) > 0
	switch {
	case h.o.Keeping == nil:
		return nil, notFound(r)
	case req.None && req.Recover, hosts == (req.None || req.Recover):
		return nil, api.BadRequest("expected exactly one of hosts, none and recover")
	}

	if err := h.o.Keeping.Keep(r.Context(), req); err != nil {
		return nil, err
	}
	return h.o.Keeping.Keepers(r.Context()), nil
}
