package api

// The error codes of POST /v1/force-leave, which can also return CodeNoMember.
const (
	CodeMemberAlive    = "member_alive"
	CodeSeveralMembers = "several_members"
)

// ForceLeaveRequest is the body of POST /v1/force-leave. The response is the removed Member.
type ForceLeaveRequest struct {
	Member string `json:"member"` // an id or a name
}
