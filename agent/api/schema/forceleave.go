package schema

// Codes of the errors of a force-leave, together with CodeNoMember.
const (
	CodeMemberAlive    = "member_alive"
	CodeSeveralMembers = "several_members"
)

// ForceLeaveRequest is the body of POST /v1/force-leave, whose answer is the removed member.
type ForceLeaveRequest struct {
	Member string `json:"member"` // an id or a name
}
