package schema

import (
	"fmt"
	"net/http"
	"time"
)

// CodeUnknownInvitation is the code of UnknownInvitation.
const CodeUnknownInvitation = "unknown_invitation"

// OpenInvitation is a line of GET /v1/invitations. It has no code, because the agent does not store codes.
type OpenInvitation struct {
	ID     string    `json:"id"`
	Until  time.Time `json:"until"`  // when it expires, or the secret under which it was made
	Worker bool      `json:"worker"` // its hosts may not submit tasks
	Uses   int       `json:"uses"`   // for how many hosts it is
	Used   int       `json:"used"`   // how many have used it
	Hosts  []string  `json:"hosts"`  // of these, each as "name (address)"
}

// UnknownInvitation returns the error for an id that no open invitation of the agent has.
func UnknownInvitation(id string) error {
	return &Error{
		Code:    CodeUnknownInvitation,
		Status:  http.StatusNotFound,
		Message: fmt.Sprintf("no open invitation matches %.16q; note: it may have ended, or been created on another host; hint: list this host's invitations with: scagent invite -list", id),
	}
}
