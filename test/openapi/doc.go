// Package openapi tests agent/api/server/openapi.json, the document of GET /v1/openapi.json. It compares the document
// with the Go types, the error codes and the headers, and validates the requests and answers of real agents.
//
// The tests have a package of their own, so that no importer of scagent depends on the validating library.
package openapi
