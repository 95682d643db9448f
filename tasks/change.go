package tasks

import (
	"errors"
	"fmt"
	"math"
)

// ErrEnded is the error for a Change of a job that has ended.
var ErrEnded = errors.New("the job has ended")

// MaxAtOnce is the highest value of Change.AtOnce.
const MaxAtOnce = 1_000_000

// Change changes a job that has not ended. A field that is nil or zero changes nothing. Running tasks always continue.
//
// For a schedule, Priority, AtOnce and Limit apply to the runs that it starts from then on.
type Change struct {
	// Hold true starts no more tasks of the job, and false ends that. A held schedule leaves out its times.
	Hold *bool `json:"hold,omitempty"`
	// Priority replaces Options.Priority.
	Priority *int `json:"priority,omitempty"`
	// AtOnce replaces the limit of tasks that run at once. 0 removes the limit.
	AtOnce *int `json:"at_once,omitempty"`
	// Limit replaces the number of the job's shared limit with the same Name and Per. The change
	// fails if the job has no such limit.
	Limit Limit `json:"limit,omitzero"`

	// Detach makes a followed job independent of its client. For a batch, the change waits until the client has sent all tasks.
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
