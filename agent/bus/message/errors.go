package message

import "errors"

// The variables in package bus document these errors.
var (
	ErrNoMatch  = errors.New("no member matches")
	ErrClosed   = errors.New("the bus is closed")
	ErrTooLarge = errors.New("too much data for an event")
)
