package record

import (
	"cmp"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

// Change is the sum of the changes of a run since its submission. The record of the run keeps the submitted options,
// except that it gets a copy of Limits.
type Change struct {
	Held     bool           `codec:",omitempty"`
	Released schedule.Stamp `codec:",omitempty"` // when the last hold ended
	Priority *int           `codec:",omitempty"` // nil: as submitted
	AtOnce   *int           `codec:",omitempty"` // nil: as submitted; 0: no limit
	Detached bool           `codec:",omitempty"`

	// Limits replaces Options.Limits unless it is empty. Release 10 ignores this field, and finds
	// the same text in the record of the run.
	Limits string `codec:",omitempty"`

	// FromBackup says that the master itself has held the run, because it may have run since a backup.
	FromBackup bool `codec:",omitempty"`
}

// With returns the sum of c and a further change at a time. The caller sets Limits, which depends on the run.
func (c Change) With(next tasks.Change, now time.Time) Change {
	if next.Hold != nil {
		if c.Held && !*next.Hold {
			c.Released = schedule.StampOf(now)
		}
		c.Held = *next.Hold
		c.FromBackup = c.FromBackup && c.Held
	}

	c.Detached = c.Detached || next.Detach

	// The values are copied, because the pointers belong to the caller.
	if next.Priority != nil {
		priority := *next.Priority
		c.Priority = &priority
	}
	if next.AtOnce != nil {
		atOnce := *next.AtOnce
		c.AtOnce = &atOnce
	}
	return c
}

// Limit returns the changed limit of tasks that run at once, or else the submitted one.
func (c Change) Limit(submitted int) int {
	if c.AtOnce == nil {
		return submitted
	}
	return cmp.Or(*c.AtOnce, tasks.MaxAtOnce)
}

// ApplyTo gives the changed priority and limits to the options of a retry, or of a run of a schedule. A hold is not
// passed on. A batch has a further limit outside its options, see Limit.
func (c Change) ApplyTo(o *tasks.Options) {
	if c.Priority != nil {
		o.Priority = *c.Priority
	}
	o.Limits = cmp.Or(c.Limits, o.Limits)
	if c.AtOnce == nil {
		return
	}

	pace := *cmp.Or(o.Pace, &tasks.Pace{})
	pace.Share = 0
	pace.Limit = *c.AtOnce
	if pace.Pause > 0 { // with a pause, a Limit of 0 stands for 1
		pace.Limit = c.Limit(0)
	}
	o.Pace = &pace
}
