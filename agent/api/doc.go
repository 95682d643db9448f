// Package api declares the JSON types, codes and errors of the agent's local HTTP API, which commands
// and scripts use to talk to it.
//
// Go programs call the API through package client. From a shell, use curl:
//
//	curl --unix-socket /run/scagent/1.sock http://scagent/v1/members
//	curl -H "Authorization: Bearer $(cat FILE)" http://127.0.0.1:PORT/v1/members
//
// The second command needs an agent started with `-http 127.0.0.1:PORT`. FILE contains the token,
// and `scagent info` prints its path. Most bodies are JSON or streams of JSON values. The
// exceptions include task output, blobs, tar archives and metrics.
//
// Packages client and server both import this one, so it also contains their shared code: the strict
// parser for request bodies, and the settings of the HTTP server. It imports neither package agent
// nor package server, which keeps programs that need only a client small.
//
// A few terms recur. A run is a single submission, and a job is its first run plus any retries. A
// batch is a run whose client adds the tasks one by one, as `scagent map` does. A blob is content
// that the agent stores under its hash. Keepers are always-on hosts that manage the pool's detached
// jobs.
//
// # Routes
//
// GET /v1/openapi.json describes every route, body, stream and error code. Its source is
// server/openapi.json, and the manual explains it in docs/reference/http-api.md.
//
// # Errors
//
// Every error response is an ErrorBody with a matching HTTP status. It contains a code that never
// changes (see the Code constants), and a one-line message with the problem and the remedy.
//
// The API rejects requests that would otherwise go wrong silently: JSON with unknown, misspelt or
// duplicate fields, unknown query parameters, and fields that don't apply to the task's kind.
//
// # Trust
//
// Any client of the API can run anything on every worker. Package server describes how the socket
// and the TCP port are protected.
package api
