// Package api is the agent's local HTTP API, which commands and scripts use to talk to it. It is
// one of scagent's building blocks, and isn't meant for direct use, though its exported names stay
// compatible.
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
// This package contains only aliases: package schema declares the JSON types, codes and errors, and
// package server the handlers. Importing api therefore links in the server too, so a client should
// import only schema.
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
