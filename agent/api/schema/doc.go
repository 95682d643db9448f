// Package schema declares the JSON types, codes and errors of the agent's local HTTP API, which
// package api describes. It is one of scagent's building blocks, and isn't meant for direct use,
// though its exported names stay compatible.
//
// Packages client and server both import it, so it also contains their shared code: the strict
// parser for request bodies, and the settings of the HTTP server. It imports neither package agent
// nor package server, which keeps programs that need only a client small.
//
// A few terms recur. A run is a single submission, and a job is its first run plus any retries. A
// batch is a run whose client adds the tasks one by one, as `scagent map` does. A blob is content
// that the agent stores under its hash. Keepers are always-on hosts that manage the pool's detached
// jobs.
package schema
