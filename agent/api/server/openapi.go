package server

import (
	_ "embed"
	"io"
	"net/http"
)

// openAPIDocument describes the API. It is edited by hand. A test here compares it with the routes, and the tests of
// test/openapi with the types, the error codes and the answers of agents.
//
//go:embed openapi.json
var openAPIDocument string

// openAPI serves the OpenAPI document.
func (h *handler) openAPI(w http.ResponseWriter, _ *http.Request) error {
	w.Header().Set("Content-Type", "application/json")
	io.WriteString(w, openAPIDocument) // an error means that the client is gone
	return nil
}
