package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api"
)

// remove shuts hosts out of the pool.
func (h *handler) remove(r *http.Request, req api.RemoveRequest) (any, error) {
	if len(req.Hosts) == 0 {
		return nil, api.BadRequest("hosts is missing: expected the names or IDs of the members to remove")
	}
	return h.b.RemoveHosts(r.Context(), req)
}
