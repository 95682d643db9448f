// Package server serves the agent's local HTTP API, which openapi.json describes. It is no part of the stable API.
//
// NewHandler returns an http.Handler for a Backend, which is the agent. handler.go has the table of routes.
// The JSON types of a route are in package schema, and its handler is here. A handler of jobs decodes the request,
// calls the service of package agent/internal/jobs, and encodes the result.
//
// # Tasks of other agents
//
// Owners relays a request about a task or run to the node that owns it, or to the keepers; see
// Options.Elsewhere. NewTaskHandler serves such requests of other agents.
//
// # Trust
//
// Every client of the API can run anything on every worker. The API has two addresses: a unix socket
// and, if configured, a TCP port.
//
// The file system protects the unix socket, and the agent checks the user that the kernel
// reports for each connection: see package home. No browser uses a unix socket. The agent still
// rejects requests that look like those of a page (Origin, Sec-Fetch-Site), in case a proxy makes
// the socket reachable.
//
// Every user of the host can connect to the TCP port, and so can every page in a browser there. The
// port is on loopback only (schema.ParseTCP), and Options.Token and Options.Hosts protect it:
//
//   - Every request needs the token, as Authorization: Bearer, except /healthz, /readyz and the
//     files of the page, which contain no secrets. The query and cookies are not read.
//   - The page exchanges a code for the token. A client with the token requests the code, which is
//     valid once and for a minute. The page finds it in the fragment of its URL, which browsers do
//     not send. A code that other users can see, as in the arguments of a browser, names the only
//     user who may exchange it. The kernel reports the user of a connection.
//   - A code can also be for one download of an output file, which then needs no token. The file comes as
//     an attachment. Such a code is not valid for the token.
//   - The Host must be one of the agent's own (Hosts). Requests for other names get status 421, which
//     stops DNS rebinding.
//   - A request from a page (Origin, Sec-Fetch-Site) must come from a page of the agent itself. No
//     answer allows other origins to read it, and preflights are rejected.
//   - JSON must be sent as application/json, which forms cannot do.
//   - GET and HEAD change nothing.
//
// A client without the token can hold a connection for some seconds, and there are at most
// 256 connections. Another user of the host can therefore keep the port busy, but not the socket.
//
// Each agent has its own token of 256 random bits, in a file that only its user can read
// (home.Home.Token). While the agent is down another program can listen at its port and
// ask for the token. The client of this module sends the token only to a running agent, but
// curl sends it to any program.
package server
