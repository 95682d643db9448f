package server

import (
	_ "embed"
	"io"
	"net/http"
)

// openAPIDocument describes the API. It is edited by hand. A test in this package checks it against
// the routes, and the tests in test/openapi check it against the types, the error codes and real
// responses.
//
//go:embed openapi.json
var openAPIDocument string

// openAPI serves the OpenAPI document.
func (h *handler) openAPI(w http.ResponseWriter, _ *http.Request) error {
	w.Header().Set("Content-Type", "application/json")
	io.WriteString(w, openAPIDocument) // an error means that the client is gone
	return nil
}
