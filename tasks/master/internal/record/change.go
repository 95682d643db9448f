package record

import (
	"cmp"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

// Change accumulates the changes that scagent change has made to a run since its submission. The
// Run record keeps the submitted options.
type Change struct {
	Held     bool           `codec:",omitempty"`
	Released schedule.Stamp `codec:",omitempty"` // when the last hold ended
	Priority *int           `codec:",omitempty"` // nil if unchanged
	AtOnce   *int           `codec:",omitempty"` // nil if unchanged; 0 means no limit
	Detached bool           `codec:",omitempty"`

	// Limits replaces Options.Limits unless it is empty.
	Limits string `codec:",omitempty"`

	// FromBackup is true if the master put the run on hold itself, because the journal comes from a
	// backup and the run may have made progress since then.
	FromBackup bool `codec:",omitempty"`
}

// With returns c updated by next, a change made at the time now. The caller must set Limits, which
// depends on the run.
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

// Limit returns how many tasks may run at once: the changed limit if there is one, and otherwise
// submitted.
func (c Change) Limit(submitted int) int {
	if c.AtOnce == nil {
		return submitted
	}
	return cmp.Or(*c.AtOnce, tasks.MaxAtOnce)
}

// ApplyTo copies the changed priority and limits into o, the options of a retry or of a schedule's
// run. It doesn't pass on a hold. A batch has one more limit outside its options, which the Limit
// method returns.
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
