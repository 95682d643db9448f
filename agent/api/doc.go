// Package api is the agent's local HTTP API, for commands and scripts. It is no part of the stable API, except for
// the types that this exposes.
//
// Package schema declares the JSON types, codes and errors, and package server the handlers. This package has
// only aliases of their names. A program that imports it links the server too; schema alone is enough for a client.
//
// All bodies are JSON except output and blobs. Package client is the client for Go. From a shell it is
//
//	curl --unix-socket /run/scagent/1.sock http://scagent/v1/members
//	curl -H "Authorization: Bearer $(cat FILE)" http://127.0.0.1:PORT/v1/members
//
// The second line needs `agent -http 127.0.0.1:PORT`; `scagent info` prints FILE.
//
// # Routes
//
// GET /v1/openapi.json describes each route, body, stream and error code; its source is server/openapi.json.
// The manual explains them in docs/reference/http-api.md.
//
// # Errors
//
// Every error is an ErrorBody with a code that never changes (see the Code constants), a
// line with the problem and the remedy, and a matching status.
//
// The API rejects requests that would otherwise go wrong silently: JSON with unknown,
// misspelt or duplicate fields, unknown query parameters, and fields without a meaning
// for the task's kind.
//
// # Trust
//
// Every client of the API can run anything on every worker. Package server describes how the socket and
// the TCP port are protected.
package api
