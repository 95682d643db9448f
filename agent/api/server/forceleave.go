package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
)

// forceLeave removes a failed member from the lists of all nodes.
func (h *handler) forceLeave(_ *http.Request, req schema.ForceLeaveRequest) (any, error) {
	if req.Member == "" {
		return nil, schema.BadRequest("member is missing; want the name or the id of a member that failed")
	}
	return h.b.ForceLeave(req.Member)
}
