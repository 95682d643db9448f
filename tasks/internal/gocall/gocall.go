// Package gocall has what a tasks.Func shares with the runner that calls it.
package gocall

// InfoKey is the key of a tasks.Info in the context of a function.
type InfoKey struct{}

// BadArgsError is a handler's error if the arguments can't be decoded into the function's argument
// type, so that the function didn't run. The caller gets a RunError with the code BadInput.
type BadArgsError struct{ Err error }

// Error returns the message of e.Err.
func (e *BadArgsError) Error() string { return e.Err.Error() }

// Unwrap returns e.Err.
func (e *BadArgsError) Unwrap() error { return e.Err }
