// Package taskerr declares the errors of the master, the blob store and the keepers that reach
// clients of the local API, so that a client can check for them without linking bbolt.
package taskerr

import "errors"

// These errors are documented where packages master and blob export them, such as master.ErrClosed
// and blob.ErrNotFound.
var (
	ErrMasterClosed = errors.New("the agent is shutting down")
	ErrBlobDamaged  = errors.New("the file was damaged on its agent's disk, and there is no intact copy")
	ErrBlobNotFound = errors.New("no such blob")
	ErrBlobCorrupt  = errors.New("blob does not match its hash")
	ErrBlobTooLarge = errors.New("blob too large")
	ErrStoreFull    = errors.New("the disk of the blob store is full")
	ErrStoreClosed  = errors.New("blob store is closed")
)

// ErrDeposed is returned for a write on a keeper that is no longer the leader. The write may or may
// not have been stored.
var ErrDeposed = errors.New("the keepers lost their leader, so the request may or may not have been stored; hint: check with: scagent tasks")
