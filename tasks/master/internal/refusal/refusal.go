// Package refusal defines the error for a request that isn't possible in its job's current state.
package refusal

import "github.com/scagent/scagent/tasks"

// Error is an error that matches tasks.ErrBadOptions but has its own message.
type Error string

func (e Error) Error() string { return string(e) }
func (e Error) Unwrap() error { return tasks.ErrBadOptions }
