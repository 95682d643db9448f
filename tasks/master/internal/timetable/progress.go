package timetable

import (
	"time"

	"github.com/scagent/scagent/tasks"

	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
)

// NoteRun records run as the schedule's last run in p, unless p already has a later one. at is the
// time at which the schedule started the run, or zero for a run that was started manually.
func NoteRun(p *record.Start, run tasks.ID, at time.Time) {
	if p.LastRun.Compare(run) >= 0 {
		return
	}

	p.LastRun = run
	p.LastResult = ""
	if !at.IsZero() {
		p.Last = schedule.StampOf(at)
	}
}

// maxFailures is how many failed runs a schedule remembers.
const maxFailures = 5

func noteFailure(p *record.Start, f tasks.FailedRun) {
	p.Failed++
	p.Failures = append([]tasks.FailedRun{f}, p.Failures[:min(len(p.Failures), maxFailures-1)]...)
}

// maxMissed caps the count of missed times, because counting each one takes a calendar computation.
const maxMissed = 1000

// countMissedLocked counts the times from due until now, except the last one, for which a run has just started.
func (s *Schedule) countMissedLocked(due, now time.Time) {
	if s.hasTimeIn(due, now) {
		s.Progress.SkippedAt = schedule.StampOf(now)
	}

	if submitted := s.ID.Time(); due.Before(submitted) {
		due = s.Times.Next(submitted)
	}

	for s.Progress.Missed < maxMissed {
		due = s.Times.Next(due)
		if due.IsZero() || due.After(now) {
			break
		}
		s.Progress.Missed++
	}
}

// leaveOutLocked skips the scheduled times up to now, and adds them to Progress.LeftOut. It counts
// at most maxMissed, because the clock may have jumped by years.
func (s *Schedule) leaveOutLocked(now time.Time) {
	p := s.Progress
	if !s.hasTimeIn(p.Last.Time(), now) {
		return
	}

	at := p.Last.Time()
	for n := 0; n < maxMissed && s.hasTimeIn(at, now); n++ {
		at = s.Times.Next(at)
		p.LeftOut++
	}

	p.Last = schedule.StampOf(now)
	p.SkippedAt = p.Last
}

// hasTimeIn reports whether a scheduled time falls in the interval (from, to].
func (s *Schedule) hasTimeIn(from, to time.Time) bool {
	next := s.Times.Next(from)
	return !next.IsZero() && !next.After(to)
}

// awaitsResultLocked reports whether a schedule has started a run whose end it has not noted yet.
func (s *Schedule) awaitsResultLocked() bool {
	return !s.Progress.LastRun.IsZero() && s.Progress.LastResult == ""
}

// describeLocked updates the status that job listings show for the schedule, and returns its next
// scheduled time.
func (s *Schedule) describeLocked() (due time.Time) {
	due = s.Times.Next(s.Progress.Last.Time())

	// Skip the times that passed while the schedule was on hold. A release time in the future must
	// come from a wrong clock, so it is ignored.
	released := s.Host.ChangeLocked().Released.Time()
	if due.Before(released) && !released.After(s.Now()) {
		s.Progress.Last = schedule.StampOf(released)
		s.Progress.SkippedAt = s.Progress.Last
		due = s.Times.Next(released)
	}

	s.reason = s.reasonForLocked(due)
	return due
}

// runResults maps the stored results of a schedule's last run to their codes.
var runResults = map[string]tasks.RunResult{
	record.ResultDone:    tasks.RunDone,
	record.ResultFailed:  tasks.RunFailed,
	record.ResultRemoved: tasks.RunRemoved,
}

// reasonForLocked builds the status that job listings show for the schedule, given its next time.
func (s *Schedule) reasonForLocked(next time.Time) *tasks.Wait {
	wait := &tasks.Wait{Code: tasks.WaitSchedule, At: next, Detail: s.noStart.Reason}
	if s.Host.ChangeLocked().Held {
		wait = &tasks.Wait{Code: tasks.WaitHeld, Job: s.ID}
	}

	wait.Schedule = &tasks.ScheduleState{
		Every:      s.Every,
		LastRun:    s.Progress.LastRun,
		LastResult: runResults[s.Progress.LastResult],
		LeftOut:    s.Progress.LeftOut,
		Missed:     s.Progress.Missed,
		MissedMore: s.Progress.Missed >= maxMissed,
		Failed:     s.Progress.Failed,
	}
	if recent := s.Progress.Failures; len(recent) > 0 {
		wait.Schedule.LastFailure = recent[0].At.In(next.Location())
	}
	return wait
}
