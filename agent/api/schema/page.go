package schema

import (
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// CodeNoAgent is the error code of a proxy, such as scagent ui, whose agent does not answer.
const CodeNoAgent = "no_agent"

// CodeRequest is the body of POST /v1/codes.
type CodeRequest struct {
	// User is the number of the only user who may exchange the code. It protects a code that
	// other users can see, as in the arguments of a program. Absent: any user.
	User *int `json:"user,omitempty"`
	// Task and Blob name an output file. The code is then valid for one download of that
	// file, and not for the token.
	Task tasks.ID `json:"task,omitzero"`
	Blob string   `json:"blob,omitempty"`
}

// Code is a code that the page exchanges for the token, once and within a minute.
type Code struct {
	Code string `json:"code"`
}

// Token answers POST /v1/token.
type Token struct {
	Token string `json:"token"`
}

// PageURL returns the URL of the page with a code, for the base URL of an API over TCP. The
// code is in the fragment, which browsers do not send.
func PageURL(base, code string) string {
	return fmt.Sprintf("%s/#code=%s", strings.TrimSuffix(base, "/"), code)
}
