package tasks

import (
	"errors"
	"fmt"
	"math"
)

// ErrEnded is returned when a Change is applied to a job that has already ended.
var ErrEnded = errors.New("the job has ended")

// MaxAtOnce is the highest value of Change.AtOnce.
const MaxAtOnce = 1_000_000

// Change describes how to modify a job that hasn't ended; pass it to Agent.Change. Fields that are
// nil or zero change nothing, and running tasks always continue.
//
// For a schedule, Priority, AtOnce and Limit apply to the runs that it starts from then on.
type Change struct {
	// Hold pauses the job if true, so that no more of its tasks start, and resumes it if false. A
	// paused schedule skips its runs.
	Hold *bool `json:"hold,omitempty"`
	// Priority replaces the job's Options.Priority.
	Priority *int `json:"priority,omitempty"`
	// AtOnce sets how many of the job's tasks may run at the same time, up to MaxAtOnce. 0 removes
	// the limit.
	AtOnce *int `json:"at_once,omitempty"`
	// Limit replaces N in the job's shared limit that has the same Name and Per. The change fails
	// if the job has no such limit.
	Limit Limit `json:"limit,omitzero"`

	// Detach turns a foreground job into a background job, which no longer depends on its client.
	// For a batch, the change waits until the client has sent all tasks.
	Detach bool `json:"detach,omitempty"`
}

// Validate returns an error that wraps ErrBadOptions if the change is empty, or if a value is out of range.
func (c Change) Validate() error {
	switch {
	case c == Change{}:
		return fmt.Errorf("%w: nothing to change: expected hold, priority, at_once, limit or detach", ErrBadOptions)
	case c.Priority != nil && (*c.Priority < math.MinInt16 || *c.Priority > math.MaxInt16):
		return fmt.Errorf("%w: priority is %d, expected -32768 to 32767", ErrBadOptions, *c.Priority)
	case c.AtOnce != nil && (*c.AtOnce < 0 || *c.AtOnce > MaxAtOnce):
		return fmt.Errorf("%w: the limit on concurrent tasks is %d, expected 1 to %d, or 0 for no limit", ErrBadOptions, *c.AtOnce, MaxAtOnce)
	case c.Limit != Limit{}:
		if err := c.Limit.Validate(); err != nil {
			return fmt.Errorf("%w: limit %.80q: %w", ErrBadOptions, c.Limit, err)
		}
	}
	return nil
}
