// Package taskerr declares the errors of the master and the blob store that reach clients of the local API. A client
// can then compare them without linking bbolt. It is no part of the stable API.
package taskerr

import "errors"

// The variables in packages master and blob document these errors.
var (
	ErrMasterClosed = errors.New("the agent is shutting down")
	ErrBlobDamaged  = errors.New("the file was damaged on its agent's disk, and there is no intact copy")
	ErrBlobNotFound = errors.New("no such blob")
	ErrBlobCorrupt  = errors.New("blob does not match its hash")
	ErrBlobTooLarge = errors.New("blob too large")
	ErrStoreFull    = errors.New("the disk of the blob store is full")
	ErrStoreClosed  = errors.New("blob store is closed")
)

// ErrDeposed is the error of a write at a keeper that no longer leads.
var ErrDeposed = errors.New("the keepers lost their leader, so the request may or may not have been stored; hint: check with: scagent tasks")
