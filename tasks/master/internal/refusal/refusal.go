// Package refusal has the error for a request that does not fit the state of its job.
package refusal

import "github.com/scagent/scagent/tasks"

// Error has the code of tasks.ErrBadOptions, but not its text.
type Error string

func (e Error) Error() string { return string(e) }
func (e Error) Unwrap() error { return tasks.ErrBadOptions }
