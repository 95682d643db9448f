// Package schema has the JSON types, codes and errors of the agent's local HTTP API, which package api describes.
// It is no part of the stable API, except for the types that this exposes.
//
// Packages client and server both import it. It has their common code too: the strict parser of bodies, and the
// settings of the HTTP server. It imports no part of an agent, so that programs with only a client stay small.
package schema
