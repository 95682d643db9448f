package master

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/timetable"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/syntax/calendar"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// A schedule is a pending run that submits a copy of itself at each of its times. Package internal/timetable decides when.

// ErrRunsElsewhere is the error with which Config.ClaimRun leaves a run to another host.
var ErrRunsElsewhere = timetable.ErrRunsElsewhere

// keepTimes runs a schedule until ctx ends.
func (st *start) keepTimes(ctx context.Context, when *tasks.Start) error {
	st.warnOfChangedDays(when)
	if err := st.initTimes(); err != nil {
		return err
	}

	return st.times.Keep(ctx, func(ctx context.Context, at time.Time) (tasks.ID, error) {
		return idOf(st.submitCopy(ctx, at, Changes{}))
	})
}

// initTimes sets st.times, unless Run.SetTimes was first.
func (st *start) initTimes() error {
	times := st.run.submittedTimes()

	st.run.m.mu.Lock()
	defer st.run.m.mu.Unlock()

	if st.times != nil {
		return nil
	}
	return st.setTimesLocked(times)
}

func (st *start) newTimetableLocked(times *calendar.Schedule) *timetable.Schedule {
	m, r := st.run.m, st.run
	if r.Options.Start.At.IsZero() { // the time of the submission isn't a scheduled time
		st.Last = cmp.Or(st.Last, schedule.StampOf(r.id.Time()))
	}

	return timetable.NewLocked(timetable.Config{
		ID:       r.id,
		Every:    r.Every(),
		Times:    times,
		Host:     scheduleHost{st},
		Mu:       &m.mu,
		Progress: &st.Start,
		Now:      m.cfg.Now,
		Log:      m.cfg.log(),
	})
}

func idOf(r *Run, err error) (tasks.ID, error) {
	if err != nil {
		return tasks.ID{}, err
	}
	return r.id, nil
}

// scheduleHost implements timetable.Host.
type scheduleHost struct{ st *start }

func (h scheduleHost) IsActiveLocked() bool        { return h.st.run.isActiveScheduleLocked() }
func (h scheduleHost) ChangeLocked() record.Change { return h.st.run.changeLocked() }
func (h scheduleHost) SaveLocked()                 { h.st.saveLocked() }

func (h scheduleHost) ClaimRun(ctx context.Context, due Due) (release func(hasStarted bool), _ error) {
	m := h.st.run.m
	if m.cfg.ClaimRun == nil {
		return func(bool) {}, nil
	}

	m.mu.Lock()
	s := h.st.sub
	m.mu.Unlock()

	return m.cfg.ClaimRun(ctx, &s, due)
}

func (h scheduleHost) Watch(ctx context.Context, run tasks.ID) timetable.RunState {
	s, changed, err := h.st.run.m.conditions.watchJob(ctx, run)
	state := timetable.RunState{Finished: s.FinishedAt, Changed: changed}

	switch {
	case s.Open():
	case err != nil:
		state.Result = record.ResultRemoved
	case s.Succeeded():
		state.Result = record.ResultDone
	default:
		state.Result = record.ResultFailed

		first, lastLine := h.st.run.m.firstFailure(run, h.st.sub.Target)
		reason := strings.TrimSuffix(first.Reason+": "+lastLine, ": ")
		state.Failure = tasks.FailedRun{Run: run, At: s.FinishedAt.UTC(), Reason: phrase.Line(reason), Host: first.Host}
		state.Report = func() { h.reportFailure(s, first) }
	}
	return state
}

func (h scheduleHost) ReportNoStart(reason string) {
	schedule := h.st.run.summarize()
	h.reportFailure(Summary{Name: schedule.Name, Line: schedule.Line, Counts: Counts{Failed: schedule.Tasks()}}, Failure{Reason: reason})
}

func (h scheduleHost) reportFailure(run Summary, first Failure) {
	if m := h.st.run.m; m.cfg.Jobs != nil {
		m.cfg.Jobs.ScheduleFailed(h.st.run.id, run, first)
	}
}

// warnOfChangedDays logs a warning if a schedule that release 3 stored runs on different days in
// this release.
func (st *start) warnOfChangedDays(when *tasks.Start) {
	isFromRelease3 := !when.ExactZone
	if !isFromRelease3 || !calendar.DaysChangedSinceRelease3(when.Every) {
		return
	}

	st.run.m.cfg.log().Warn("tasks: a schedule runs on other days than before the upgrade, because its day fields now count as in cron; "+
		"check it with scagent status, then cancel it and submit it again", "schedule", st.run.id, logs.Quoted("every", when.Every))
}

// keepsTimesLocked reports whether r is a schedule that no longer waits for other jobs.
func (r *Run) keepsTimesLocked() bool {
	return r.phase == life.RunPending && r.extra.start.times != nil
}

// submitCopy starts a run of a schedule. at is its scheduled time, or zero for a run that RunNow
// requested.
func (st *start) submitCopy(ctx context.Context, at time.Time, changes Changes) (*Run, error) {
	st.run.m.mu.Lock()
	s := st.sub
	st.run.changeLocked().ApplyTo(&s.Options)
	st.run.m.mu.Unlock()

	if err := changes.applyToRun(&s); err != nil {
		return nil, err
	}
	s.Options.Key = ""
	s.Options.Start = &tasks.Start{At: at, Schedule: st.run.id}

	if st.run.FromInputs() {
		return st.run.batch.submitTasksAgain(ctx, s, changes)
	}
	return st.run.m.Submit(ctx, s)
}

// noteCopyLocked tells a schedule that it has already started the restored run. when is the run's
// Start option. It does nothing if when is nil, or the run doesn't belong to a schedule.
func (m *Master) noteCopyLocked(run tasks.ID, when *tasks.Start) {
	if when == nil {
		return
	}
	if r := m.store.run(when.Schedule); r != nil && r.phase == life.RunPending {
		timetable.NoteRun(r.startRecordLocked(), run, when.At)
	}
}

// scheduleZone returns the zone in which the times of a schedule are computed.
func (r *Run) scheduleZone(when *tasks.Start) string {
	restore := r.m.cfg.RestoreZone
	if when.ExactZone || restore == nil {
		return when.Zone
	}
	return restore(when.Zone, r.id.Time())
}
