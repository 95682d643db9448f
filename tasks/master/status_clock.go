package master

import (
	"time"

	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
)

// Clients subtract the start of a task or a run from its end, or from the present. So when the wall clock is set, the
// starts of open tasks and runs move with it. The times of ended ones stay.

// span replaces the times that a run has from its tasks, once the clock was set while it ran.
type span struct {
	start time.Time
	end   time.Time // of the task that has ended last
}

// readClockLocked returns the time of the wall clock. It must be called before a start is stored or used.
func (m *Master) readClockLocked() time.Time {
	now, step := m.wallClock.Read()
	if step == 0 {
		return now
	}

	// The runs come first, because they read the starts of their tasks.
	for _, r := range m.store.runs {
		r.moveStartLocked(now, step)
	}
	for _, t := range m.store.tasks {
		t.moveStart(step)
	}
	return now
}

func (r *Run) moveStartLocked(now time.Time, step time.Duration) {
	if r.hasEndedLocked() {
		return
	}

	var s Summary
	r.describeLocked(&s)
	if !s.StartedAt.IsZero() {
		r.allocExtraLocked().span = &span{start: s.StartedAt.Add(step), end: now}
	}
}

func (t *task) moveStart(step time.Duration) {
	move := func(start *schedule.Stamp) {
		if *start != 0 {
			*start += schedule.Stamp(step)
		}
	}

	move(&t.StartedAt)
	for a := range t.attempts {
		if a.seat != &t.Task {
			move(&a.seat.StartedAt)
		}
	}
}

// describeLocked sets the fields of a summary that come from the tasks of r.
func (r *Run) describeLocked(s *Summary) {
	r.set.describe(r, s)

	if r.extra != nil && r.extra.span != nil {
		s.StartedAt = r.extra.span.start
		s.FinishedAt = r.extra.span.end
	}
}

// noteEndLocked is called when a task of r ends.
func (r *Run) noteEndLocked(at time.Time) {
	if r.extra != nil && r.extra.span != nil {
		r.extra.span.end = at
	}
}

// loadSpan gives a run that was rebuilt from its results the times that it had at its end. No other goroutine knows r yet.
func (r *Run) loadSpan() {
	if r.count < 2 {
		return
	}

	totals, err := record.Read[record.Totals](r.m.cfg.Journal, record.KindTotals, r.id)
	if err == nil { // otherwise the times of its tasks apply
		r.allocExtraLocked().span = &span{start: totals.StartedAt.Time(), end: totals.FinishedAt.Time()}
	}
}
