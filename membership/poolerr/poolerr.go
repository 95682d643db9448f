// Package poolerr declares the errors of package membership that reach clients of the local API. A client can then
// compare them without linking memberlist. It is no part of the stable API.
package poolerr

import "errors"

// The variables in package membership document these errors.
var (
	ErrUnknownMember    = errors.New("no such member")
	ErrPresent          = errors.New(`it's still alive; hint: to remove it, run "scagent leave" on its host`)
	ErrAmbiguous        = errors.New("several failed members have that name")
	ErrNotRunning       = errors.New("the agent hasn't started yet, or has already left the pool")
	ErrDocumentTooLarge = errors.New("document too large")
)
