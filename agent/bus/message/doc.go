// Package message has the names, patterns, data and errors of events. Package bus has aliases of them. A client of
// the local API can use them without linking memberlist. It is no part of the stable API, except for the types that
// this exposes.
package message
