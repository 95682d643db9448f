package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api"
)

// forceLeave removes a failed member from the lists of all nodes.
func (h *handler) forceLeave(_ *http.Request, req api.ForceLeaveRequest) (any, error) {
	if req.Member == "" {
		return nil, api.BadRequest("member is missing: expected the name or ID of a failed member")
	}
	return h.b.ForceLeave(req.Member)
}
