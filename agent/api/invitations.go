package api

import (
	"fmt"
	"net/http"
	"time"
)

// CodeUnknownInvitation is the code of the error that UnknownInvitation returns.
const CodeUnknownInvitation = "unknown_invitation"

// OpenInvitation is an element of GET /v1/invitations. It omits the invitation code, because the
// agent doesn't store codes.
type OpenInvitation struct {
	ID     string    `json:"id"`
	Until  time.Time `json:"until"`  // when it, or the secret it was created with, expires
	Worker bool      `json:"worker"` // the invited hosts may not submit tasks
	Uses   int       `json:"uses"`   // how many hosts may use it
	Used   int       `json:"used"`   // how many have used it
	Hosts  []string  `json:"hosts"`  // the hosts that have used it, each as "name (address)"
}

// UnknownInvitation returns the error for an ID that matches none of the agent's open invitations.
func UnknownInvitation(id string) error {
	return &Error{
		Code:    CodeUnknownInvitation,
		Status:  http.StatusNotFound,
		Message: fmt.Sprintf("no open invitation matches %.16q; note: it may have ended, or been created on another host; hint: list this host's invitations with: scagent invite -list", id),
	}
}
