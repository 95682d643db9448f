package master

import (
	"cmp"
	"context"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/syntax/calendar"
)

// A schedule is a pending run that submits a copy of itself at each of its times. The copy names the schedule and the
// time. So a time runs once, even if the agent is killed before the record of the schedule is written again.

// maxAhead is how far the last time of a schedule may be in the future. Beyond that, the clock was wrong then.
const maxAhead = 24 * time.Hour

// maxMissed limits the count of missed times, because each takes a step through the calendar.
const maxMissed = 1000

// repeatLocked runs a schedule until ctx ends. It releases the lock while it waits.
func (st *start) repeatLocked(ctx context.Context, when *tasks.Start) error {
	r := st.run
	m := st.m

	if when.At.IsZero() { // the submission is not one of its times
		st.Last = cmp.Or(st.Last, schedule.StampOf(r.id.Time()))
	}

	st.warnOfChangedDays(when)

	times, err := calendar.Parse(when.Every, r.scheduleZone(when), cmp.Or(when.At, r.id.Time()))
	if err != nil {
		return err
	}
	st.times = times

	for {
		if err := st.takeTurnLocked(ctx); err != nil {
			return err
		}
		changed, wait := st.stepLocked(ctx)
		st.endTurnLocked()

		if wait == 0 {
			continue
		}
		if err := m.waitLocked(ctx, changed, wait); err != nil {
			return err
		}
	}
}

// warnOfChangedDays logs that a schedule which release 3 has stored now runs on other days.
func (st *start) warnOfChangedDays(when *tasks.Start) {
	isFromRelease3 := !when.ExactZone
	if !isFromRelease3 || !calendar.DaysChangedSinceRelease3(when.Every) {
		return
	}

	st.m.cfg.log().Warn("tasks: a schedule runs on other days than before the upgrade, because its day fields now count as in cron; "+
		"check it with scagent status, then cancel it and submit it again", "schedule", st.run.id, logs.Quoted("every", when.Every))
}

// takeTurnLocked waits until no other goroutine checks or starts a run of the schedule. It releases the lock while it
// waits. After a success, the caller must call endTurnLocked.
func (st *start) takeTurnLocked(ctx context.Context) error {
	for st.turnTaken {
		if err := st.m.waitLocked(ctx, &st.turnEnded, forever); err != nil {
			return err
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}

	st.turnTaken = true
	return nil
}

func (st *start) endTurnLocked() {
	st.turnTaken = false
	st.turnEnded.ring()
}

// stepLocked checks the last run of a schedule, and starts the next one if that is due. It returns how long the schedule
// may sleep, and the bell that wakes it earlier. It releases the lock meanwhile.
func (st *start) stepLocked(ctx context.Context) (changed *bell, wait time.Duration) {
	m := st.m
	now := m.cfg.Now()
	if st.Last.Time().After(now.Add(maxAhead)) {
		st.Last = schedule.StampOf(now)
	}

	changed = &st.ranNow
	if st.awaitsResultLocked() {
		changed = cmp.Or(st.checkLastRunLocked(ctx, now), changed)
	}

	due := st.describeLocked()
	if st.run.onHoldLocked() {
		return changed, clockInterval
	}
	if now.Before(due) {
		return changed, min(due.Sub(now), clockInterval)
	}

	// Times that were missed run once.
	if _, err := st.submitCopyLocked(ctx, now, Changes{}); err != nil {
		if ctx.Err() == nil {
			m.cfg.log().Warn("tasks: a schedule cannot start a run, and tries again", "schedule", st.run.id, "err", err)
		}
		return &st.ranNow, clockInterval
	}

	st.countMissedLocked(due, now)
	return nil, 0
}

// countMissedLocked counts the times from due until now, except the last one, for which a run has just started.
func (st *start) countMissedLocked(due, now time.Time) {
	if submitted := st.run.id.Time(); due.Before(submitted) {
		due = st.times.Next(submitted)
	}

	before := st.Missed
	for st.Missed < maxMissed {
		due = st.times.Next(due)
		if due.IsZero() || due.After(now) {
			break
		}
		st.Missed++
	}

	if st.Missed > before {
		st.saveLocked()
	}
}

// keepsTimesLocked reports whether r is a schedule that no longer waits for other jobs.
func (r *Run) keepsTimesLocked() bool {
	return r.phase == life.RunPending && r.extra.start.times != nil
}

// awaitsResultLocked reports whether a schedule has started a run whose end it has not noted yet.
func (st *start) awaitsResultLocked() bool { return !st.LastRun.IsZero() && st.LastResult == "" }

// describeLocked updates the reason that lists show for a schedule, and returns its next time.
func (st *start) describeLocked() (due time.Time) {
	due = st.times.Next(st.Last.Time())

	// The times during a hold are left out. A release in the future was noted by a wrong clock.
	released := st.run.changeLocked().Released.Time()
	if due.Before(released) && !released.After(st.m.cfg.Now()) {
		st.Last = schedule.StampOf(released)
		due = st.times.Next(released)
	}

	st.why = []*tasks.Wait{st.scheduleReasonLocked(due)}
	return due
}

// runResults maps the stored results of a schedule's last run to their codes.
var runResults = map[string]tasks.RunResult{
	record.ResultDone:    tasks.RunDone,
	record.ResultFailed:  tasks.RunFailed,
	record.ResultRemoved: tasks.RunRemoved,
}

// scheduleReasonLocked returns the state of a schedule for lists.
func (st *start) scheduleReasonLocked(next time.Time) *tasks.Wait {
	wait := &tasks.Wait{Code: tasks.WaitSchedule, At: next}
	if st.run.onHoldLocked() {
		wait = st.run.holdReason()
	}

	wait.Schedule = &tasks.ScheduleState{
		Every:      st.run.Options.Start.Every,
		LastRun:    st.LastRun,
		LastResult: runResults[st.LastResult],
		LeftOut:    st.LeftOut,
		Missed:     st.Missed,
		MissedMore: st.Missed >= maxMissed,
	}
	return wait
}

// checkLastRunLocked leaves out the times at which the last run of a schedule went on. It notes the result if that run has
// ended, and otherwise returns its bell. It releases the lock meanwhile.
func (st *start) checkLastRunLocked(ctx context.Context, now time.Time) *bell {
	m := st.m
	times := st.times
	last, changed, err := m.conditions.watchJobLocked(ctx, st.LastRun)
	if !last.Open() {
		now = m.cfg.Now().Add(-time.Since(last.FinishedAt))
	}

	for due := times.Next(st.Last.Time()); !due.After(now); due = times.Next(due) {
		st.Last = schedule.StampOf(due)
		st.LeftOut = st.LeftOut + 1
	}

	switch {
	case last.Open():
		return changed
	case err != nil:
		st.LastResult = record.ResultRemoved
	case last.Succeeded():
		st.LastResult = record.ResultDone
	default:
		st.LastResult = record.ResultFailed
		if m.cfg.Jobs != nil {
			m.mu.Unlock()
			m.cfg.Jobs.ScheduleFailed(st.run.id, last, m.firstFailure(last.Run, st.sub.Target))
			m.mu.Lock()
		}
	}

	st.saveLocked()
	return nil
}

// submitCopyLocked starts a run of a schedule. at is zero for a run outside its times. It releases the lock meanwhile.
func (st *start) submitCopyLocked(ctx context.Context, at time.Time, changes Changes) (*Run, error) {
	m := st.m
	when := &tasks.Start{At: at, Schedule: st.run.id}
	s := st.sub
	st.run.changeLocked().ApplyTo(&s.Options)

	m.mu.Unlock()
	run, err := st.submitCopy(ctx, s, when, changes)
	m.mu.Lock()
	if err != nil {
		return nil, err
	}

	m.noteCopyLocked(run.id, when)
	st.saveLocked()
	return run, nil
}

// submitCopy submits s, the submission of a schedule, as one of its runs.
func (st *start) submitCopy(ctx context.Context, s tasks.Submission, when *tasks.Start, changes Changes) (*Run, error) {
	if err := changes.applyToRun(&s); err != nil {
		return nil, err
	}
	s.Options.Key = ""
	s.Options.Start = when

	if st.run.FromInputs() {
		return st.run.batch.submitTasksAgain(ctx, s, changes)
	}
	return st.m.Submit(ctx, s)
}

// noteCopyLocked tells a schedule of a run that it has started. when is the Start of any run, or nil.
func (m *Master) noteCopyLocked(run tasks.ID, when *tasks.Start) {
	if when == nil {
		return
	}
	r := m.store.run(when.Schedule)
	if r == nil || r.startRecordLocked() == nil || r.extra.start.LastRun.Compare(run) >= 0 {
		return
	}

	st := r.extra.start
	st.LastRun = run
	st.LastResult = ""
	if !when.At.IsZero() {
		st.Last = schedule.StampOf(when.At)
	}
}
