// Package server serves the agent's local HTTP API, which openapi.json describes.
//
// NewHandler returns an http.Handler for a Backend, which is the agent. The table of routes is in
// handler.go, and their JSON types are in package api. The handlers for jobs decode the request,
// call the service in package agent/internal/jobs, and encode the result.
//
// # Tasks of other agents
//
// A client can ask about a task or run that was submitted elsewhere. Owners, called by
// Backend.Elsewhere, relays such a request to the node that owns the task, or to the keepers. On
// that node, Owners.Handler or Owners.PoolHandler serves it.
//
// # Trust
//
// Any client of the API can run anything on every worker. The API listens on a unix socket and, if
// configured, on a TCP port.
//
// File permissions protect the unix socket, and the agent also checks the user that the kernel
// reports for each connection (see package home). Browsers don't use unix sockets. The agent still
// rejects requests that appear to come from a web page (Origin, Sec-Fetch-Site), in case a proxy
// exposes the socket.
//
// The TCP port listens only on loopback (api.ParseTCP), but every user of the host can connect
// to it, and so can every page in a browser there. Options.Token and Options.Hosts protect it:
//
//   - Every request must send the token in an "Authorization: Bearer" header, never in the query or
//     a cookie. The exceptions are /healthz, /readyz and the web page's files, which contain no
//     secrets, and the two routes that take a code instead.
//   - The web page gets the token in exchange for a code, which a client that has the token
//     requests. A code is valid once, for one minute. The page reads it from the fragment of its
//     URL, which browsers don't send. If other users could see the code, for example in a browser's
//     arguments, it is restricted to one user, and the kernel reports which user is connecting.
//   - A code can instead allow one download of an output file without the token. The file is sent
//     as an attachment. Such a code can't be exchanged for the token.
//   - The Host header must be one of the agent's own names (Hosts). Other names get status 421,
//     which stops DNS rebinding.
//   - A request from a web page (Origin, Sec-Fetch-Site) must come from the agent's own page. No
//     response allows other origins to read it, and preflight requests are rejected.
//   - JSON must be sent as application/json, which HTML forms can't do.
//   - GET and HEAD change nothing.
//
// A client without the token can hold a connection for a few seconds, and there are at most 256
// connections. Another user of the host can therefore keep the port busy, but not the socket.
//
// Each agent has its own token of 256 random bits, in a file that only its user can read
// (home.Home.Token). While the agent is down, another program can listen on its port and capture
// the token. This module's client sends the token only to a running agent, but curl sends it to
// whatever is listening.
package server
