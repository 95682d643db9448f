package timetable

import (
	"time"

	"github.com/scagent/scagent/tasks/schedule"
)

// After the clock was set back, the last time of a schedule lies in the future. The schedule then either waits for the clock,
// so that no time runs twice, or goes back with it, so that it does not stand still. The decision uses only the stored
// progress, so it is the same after a restart and on another keeper.

const (
	// alwaysAwaited is the largest backward jump of the clock that a schedule always waits out. It
	// covers small corrections, and differences between the keepers' clocks.
	alwaysAwaited = time.Minute
	// longestAwaited is the longest that a schedule waits for the clock to catch up.
	longestAwaited = 24 * time.Hour
)

// followClockLocked adjusts the schedule's last time if the clock was set back, or has caught up
// again since.
func (s *Schedule) followClockLocked(now time.Time) {
	p := s.Progress

	// The times up to BeforeSetBack have already run, so they don't count as missed when the clock
	// catches up.
	if p.BeforeSetBack != 0 && !now.Before(p.BeforeSetBack.Time()) {
		p.Last = max(p.Last, p.BeforeSetBack)
		p.BeforeSetBack = 0
	}

	if !s.goesBackLocked(now) {
		return
	}

	p.BeforeSetBack = p.Last
	p.SkippedAt = 0
	p.Last = schedule.StampOf(now)
	if now.Before(s.first) {
		p.Last = 0 // as before the first run
	}
	s.Host.SaveLocked()
}

// goesBackLocked reports whether the clock was set back and the schedule should continue from now,
// instead of waiting for the clock to reach its last time again.
func (s *Schedule) goesBackLocked(now time.Time) bool {
	p := s.Progress
	last := p.Last.Time()

	switch ahead := last.Sub(now); {
	case ahead <= alwaysAwaited:
		return false
	case ahead > longestAwaited, p.LastRun.IsZero():
		return true
	case !s.hasTimeIn(s.Times.Next(now), last): // waiting skips at most the time that has just run
		return false
	case s.Times.HasTimesOfDay(): // a time of day runs only once, unless a clock jump skipped it
		return p.SkippedAt.Time().After(now)
	}
	return true
}
