package master

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/archive"
	"github.com/scagent/scagent/tasks/master/internal/jobfiles"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/timetable"
	"github.com/scagent/scagent/tasks/syntax/calendar"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// A run is pending while it waits for other jobs (pending_jobwait.go), for its start time, or for
// the workers that its target selects. A goroutine does the waiting, and the run's tasks aren't
// queued until it is over (run_pacing.go). If its workers are yet to be selected and each will get
// its own task, as with -all, a pending run has a single task. That task later goes to the first
// worker, and the other workers get new tasks.
//
// A schedule is a run that stays pending, see timetable.go.

const (
	clockInterval = timetable.ClockInterval
	// settleTime is how long the list of workers may still be incomplete after the agent starts.
	settleTime = 5 * time.Second
)

// start is the state of a run that is or was pending. Its goroutine waits for the run's conditions,
// and then releases the tasks. For a schedule, it starts the scheduled runs instead.
type start struct {
	run *Run // constant

	// guarded by Master.mu
	record.Start
	sub  tasks.Submission // for a batch, only the target and options are set
	spec []byte           // the encoded sub.Task
	why  []*tasks.Wait    // one for each awaited job; if all are nil, it waits for its time or for workers
	end  context.CancelFunc

	recoveries *recoveries // nil until a task misses a temporary file

	times *timetable.Schedule // nil unless it is a schedule that no longer waits for other jobs
}

// startRecordLocked returns the stored progress of r's start conditions, or nil if r was never
// pending.
func (r *Run) startRecordLocked() *record.Start {
	if r.extra == nil || r.extra.start == nil {
		return nil
	}
	return &r.extra.start.Start
}

// loadStartRecord returns a copy of the progress of r's start conditions, from memory or from the
// journal.
func (r *Run) loadStartRecord() (record.Start, error) {
	var rec record.Start
	r.m.mu.Lock()
	inMemory := r.startRecordLocked()
	if inMemory != nil {
		rec = *inMemory
	}
	r.m.mu.Unlock()
	if inMemory != nil {
		return rec, nil
	}

	stored, err := record.Read[record.Run](r.m.cfg.Journal, record.KindRun, r.id)
	if err != nil || stored.Start == nil {
		return rec, archive.Unknown(err)
	}
	return *stored.Start, nil
}

// setStartLocked creates the start of a new or restored run from rec, and holds the files listed
// there. It does nothing if rec is nil.
func (r *Run) setStartLocked(rec *record.Start, s *tasks.Submission, spec []byte) {
	if rec != nil {
		r.allocExtraLocked().start = &start{run: r, Start: *rec, sub: *s, spec: spec, end: func() {}}
		jobfiles.EachContent(rec.Files, r.m.cfg.Contents.Hold)
		r.noteScheduleLocked()
	}
}

// endStartLocked is called when r has ended. It stops any waiting for start conditions, and
// releases the files that r took from other jobs.
func (r *Run) endStartLocked() {
	if r.extra == nil {
		return
	}

	if r.isRecipeLocked() {
		r.m.retention.KeepRecipe(r.id, r.startRecordLocked())
	} else if r.Options.Start != nil {
		r.m.retention.ForgetRecipe(r.id)
	}

	if st := r.extra.start; st != nil {
		st.end()
		r.noteScheduleLocked()
		if !r.durable { // it cannot be retried
			r.m.consumers.forgetLocked(r.id)
		}
		jobfiles.EachContent(st.Files, r.m.cfg.Contents.Release)
		st.Files = nil
		st.Usage = jobfiles.Usage{}
	}
}

// saveLocked rewrites the run's record, unless the run is stopped. It doesn't wait, because the
// records of attempts are written after it anyway.
func (st *start) saveLocked() {
	r := st.run
	if !st.run.m.closed && !r.set.isStopped(r) {
		r.ledger.saveRun(r)
	}
}

// beginLocked starts a new or restored run. It queues the tasks that may start or, if the run is
// pending, starts the goroutine that waits for its conditions.
func (r *Run) beginLocked() {
	if !r.hasEndedLocked() {
		r.m.retention.ProtectGivers(r.id, r.Options.Start)
		r.watchHoldersLocked()
	}
	if r.Options.Pace != nil {
		r.allocExtraLocked() // a restored run may have no paced tasks, but must still be able to halt
	}

	if r.phase != life.RunPending {
		r.advanceLocked()
		return
	}

	r.m.consumers.addLocked(r.id, r.Options)
	r.noteScheduleLocked()

	st := r.extra.start
	ctx, cancel := context.WithCancel(r.m.ctx)
	st.end = cancel
	r.m.wg.Go(func() {
		defer cancel()
		st.awaitAndRelease(ctx)
	})
}

// awaitAndRelease is the goroutine of a pending run. It releases the tasks, or ends them if they can never start.
func (st *start) awaitAndRelease(ctx context.Context) {
	m, r := st.run.m, st.run

	err := st.awaitConditions(ctx)
	if err == nil {
		late := lateSelection{st: st}
		err = m.stepwise(ctx, late.stepLocked)
	}

	m.mu.Lock()
	defer m.scheduleAndUnlock()

	switch {
	case err == nil || !st.isWaitingLocked():
	case errors.Is(err, tasks.ErrNoMatch) || errors.Is(err, tasks.ErrBadTarget):
		st.saveLocked()
		r.tasks[0].failUnscheduled(tasks.NeverReached, err.Error())
	default:
		r.beginHaltLocked(tasks.CauseNotStarted, phrase.NotStartedPrefix+err.Error())
		r.cancelLocked(tasks.StopCancel)
	}
}

// isWaitingLocked reports whether the run is still pending. It is also false if the run was
// stopped, or if the Master is closed and the next start must continue the wait.
func (st *start) isWaitingLocked() bool {
	r := st.run
	return !st.run.m.closed && r.phase == life.RunPending && !r.set.isStopped(r)
}

// awaitConditions waits until the jobs that the run depends on have ended, and its start time has
// come. For a schedule, it only returns with an error.
func (st *start) awaitConditions(ctx context.Context) error {
	m, when := st.run.m, st.run.Options.Start
	if when == nil {
		return nil
	}

	if err := st.awaitJobs(ctx, slices.Concat(when.After, when.AfterAny)); err != nil {
		return err
	}
	if st.run.Options.Round != nil {
		if err := st.loadUses(); err != nil {
			return err
		}
	}
	if when.Every != "" {
		return st.keepTimes(ctx, when)
	}
	if !when.Schedule.IsZero() { // a scheduled run is due, even if the clock has since been set back
		return nil
	}

	for now := m.cfg.Now; now().Before(when.At); {
		if err := m.sleep(ctx, nil, min(when.At.Sub(now()), clockInterval)); err != nil {
			return err
		}
	}
	return nil
}

// pendingReason returns what a task of a pending run waits for.
func (t *task) pendingReason() *tasks.Wait {
	if times := t.run.extra.start.times; times != nil {
		return times.ReasonLocked()
	}
	if why := cmp.Or(t.run.extra.start.why...); why != nil {
		return why
	}
	if when := t.run.Options.Start; when != nil && when.Schedule.IsZero() && t.run.m.cfg.Now().Before(when.At) {
		at, _ := calendar.In(when.At, when.Zone) // ignore errors, because the text includes the zone either way
		return &tasks.Wait{Code: tasks.WaitTime, At: at}
	}
	if t.Class.Matched() {
		return &tasks.Wait{Code: tasks.WaitSelection}
	}
	return &tasks.Wait{Code: tasks.WaitNoMatch, Detail: t.run.m.sched.Explain(t.Class)}
}

// waitingSince returns when t began to wait for a worker.
func (t *task) waitingSince() time.Time {
	since := max(t.queuedAt, t.run.changeLocked().Released)
	if rec := t.run.startRecordLocked(); rec != nil {
		since = max(since, rec.Released)
	}
	return since.Time()
}
