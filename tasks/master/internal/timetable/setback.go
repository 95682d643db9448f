package timetable

import (
	"time"

	"github.com/scagent/scagent/tasks/schedule"
)

// After the clock was set back, the last time of a schedule lies in the future. The schedule then either waits for the clock,
// so that no time runs twice, or goes back with it, so that it does not stand still. The decision uses only the stored
// progress, so it is the same after a restart and on another keeper.

const (
	// alwaysAwaited covers small corrections, and the difference between the clocks of keepers.
	alwaysAwaited = time.Minute
	// longestAwaited is the longest wait for the clock.
	longestAwaited = 24 * time.Hour
)

// followClockLocked adapts the last time to a clock that was set back, or that has returned from there.
func (s *Schedule) followClockLocked(now time.Time) {
	p := s.Progress

	// The times up to BeforeSetBack have had their runs, so a clock that returns has missed none of them.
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
	if now.Before(s.First) {
		p.Last = 0 // as before the first run
	}
	s.Host.SaveLocked()
}

// goesBackLocked reports whether the schedule continues from now, instead of waiting for its last time.
func (s *Schedule) goesBackLocked(now time.Time) bool {
	p := s.Progress
	last := p.Last.Time()

	switch ahead := last.Sub(now); {
	case ahead <= alwaysAwaited:
		return false
	case ahead > longestAwaited, p.LastRun.IsZero():
		return true
	case !s.hasTimeIn(s.Times.Next(now), last): // waiting omits at most the time that has just run
		return false
	case s.Times.HasTimesOfDay(): // they come once, unless the clock has jumped over them
		return p.SkippedAt.Time().After(now)
	}
	return true
}
