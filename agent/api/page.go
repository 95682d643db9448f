package api

import (
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// CodeNoAgent is the error code that a proxy, such as scagent ui, returns when its agent doesn't
// answer.
const CodeNoAgent = "no_agent"

// CodeRequest is the body of POST /v1/codes.
type CodeRequest struct {
	// User restricts the code to the user with this numeric ID. This protects a code that other
	// users can see, for example in a program's arguments. If it is absent, any user may exchange
	// the code.
	User *int `json:"user,omitempty"`
	// Task and Blob select an output file. The code is then valid for one download of that file,
	// and can't be exchanged for the token.
	Task tasks.ID `json:"task,omitzero"`
	Blob string   `json:"blob,omitempty"`
}

// Code is a single-use code that the web page exchanges for the API token. It is valid for one
// minute.
type Code struct {
	Code string `json:"code"`
}

// Token answers POST /v1/token.
type Token struct {
	Token string `json:"token"`
}

// PageURL returns the URL that opens the web page with a code, given the base URL of the API over
// TCP. The code goes in the fragment, which browsers don't send to the server.
func PageURL(base, code string) string {
	return fmt.Sprintf("%s/#code=%s", strings.TrimSuffix(base, "/"), code)
}
