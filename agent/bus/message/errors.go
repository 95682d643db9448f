package message

import "errors"

// Errors from sending an event. Package bus re-exports them.
var (
	ErrNoMatch  = errors.New("no member matches")
	ErrClosed   = errors.New("the bus is closed")
	ErrTooLarge = errors.New("too much data for an event")
)
