package master

import (
	"time"

	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
)

// Clients compute running times by subtracting a start time from the end time or the current time.
// So when the wall clock jumps, the start times of open tasks and runs are shifted by the same
// amount. The times of ended ones don't change.

// span overrides the start and end times that a run would derive from its tasks. It is used once
// the wall clock has jumped during the run.
type span struct {
	start time.Time
	end   time.Time // when the last task ended
}

// readClockLocked returns the wall-clock time. If the clock has jumped, it first shifts the start
// times of open tasks and runs, so call it before storing or using a start time.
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

// noteEndLocked updates the end of r's span, if it has one. It is called when a task of r ends.
func (r *Run) noteEndLocked(at time.Time) {
	if r.extra != nil && r.extra.span != nil {
		r.extra.span.end = at
	}
}

// loadSpan restores the start and end times of a rebuilt run from its stored totals. It needs no
// lock, because no other goroutine knows r yet.
func (r *Run) loadSpan() {
	if r.count < 2 {
		return
	}

	totals, err := record.Read[record.Totals](r.m.cfg.Journal, record.KindTotals, r.id)
	if err == nil { // otherwise the times of its tasks apply
		r.allocExtraLocked().span = &span{start: totals.StartedAt.Time(), end: totals.FinishedAt.Time()}
	}
}
