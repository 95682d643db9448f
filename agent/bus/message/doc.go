// Package message defines the names, patterns, data and errors of events. Package bus re-exports
// them, but they are declared here so that a client of the local API can use them without linking
// memberlist.
package message
