package api

import "net/http"

// Codes of the errors of a force-leave, together with CodeNoMember.
const (
	CodeMemberAlive    = "member_alive"
	CodeSeveralMembers = "several_members"
)

// ForceLeaveRequest is the body of POST /v1/force-leave, whose answer is the removed member.
type ForceLeaveRequest struct {
	Member string `json:"member"` // an id or a name
}

// forceLeave removes a failed member from the lists of all nodes.
func (h *handler) forceLeave(_ *http.Request, req ForceLeaveRequest) (any, error) {
	if req.Member == "" {
		return nil, BadRequest("member is missing; want the name or the id of a member that failed")
	}
	return h.b.ForceLeave(req.Member)
}
