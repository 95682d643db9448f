// Package message defines the names, patterns, data and errors of events. Package bus re-exports
// them, but they are declared here so that a client of the local API can use them without linking
// memberlist. It is one of scagent's building blocks, and isn't meant for direct use, though its
// exported names stay compatible.
package message
