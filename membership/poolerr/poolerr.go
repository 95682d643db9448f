// Package poolerr declares the errors of package membership that reach clients of the local API, so
// that a client can compare them without linking memberlist.
package poolerr

import "errors"

// Package membership re-exports these errors under the same names, and documents them.
var (
	ErrUnknownMember    = errors.New("no such member")
	ErrPresent          = errors.New(`it's still alive; hint: to remove it, run "scagent leave" on its host`)
	ErrAmbiguous        = errors.New("several failed members have that name")
	ErrNotRunning       = errors.New("the agent hasn't started yet, or has already left the pool")
	ErrDocumentTooLarge = errors.New("document too large")
)
