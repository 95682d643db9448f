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
)

// A run is pending while it waits for other jobs (pending_jobwait.go), for its time, or for the workers that its target selects.
// Its tasks are in no queue until then (run_pacing.go), and a goroutine does the waiting. A pending run for several workers
// has one task. That becomes the task of the first worker, and the other workers get new ones.
//
// A schedule is a run that stays pending, see timetable.go.

const (
	clockInterval = timetable.ClockInterval
	// settleTime is how long the list of workers may still be incomplete after a start.
	settleTime = 5 * time.Second
)

// start waits for the conditions of a pending run, and then releases its tasks. For a schedule it starts the runs.
type start struct {
	run *Run // constant

	// guarded by Master.mu
	record.Start
	sub  tasks.Submission // of a batch: its target and options
	spec []byte           // of sub
	why  []*tasks.Wait    // the jobs that it waits for; if all are nil, it waits for its time or for workers
	end  context.CancelFunc

	recoveries *recoveries // nil: no task has missed a temporary file

	times *timetable.Schedule // nil unless it is a schedule that no longer waits for other jobs
}

// startRecordLocked returns the part of the record of r, or nil.
func (r *Run) startRecordLocked() *record.Start {
	if r.extra == nil || r.extra.start == nil {
		return nil
	}
	return &r.extra.start.Start
}

// loadStartRecord returns a copy of the progress of a run with a Start, from memory or from the journal.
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

// setStartLocked gives a new or restored run its state. rec may be nil.
func (r *Run) setStartLocked(rec *record.Start, s *tasks.Submission, spec []byte) {
	if rec != nil {
		r.allocExtraLocked().start = &start{run: r, Start: *rec, sub: *s, spec: spec, end: func() {}}
		jobfiles.EachContent(rec.Files, r.m.cfg.Contents.Hold)
	}
}

// endStartLocked ends the waiting of a run that has ended, and releases the files of other jobs.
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
		if !r.durable { // it cannot be retried
			r.m.consumers.forgetLocked(r.id)
		}
		jobfiles.EachContent(st.Files, r.m.cfg.Contents.Release)
		st.Files = nil
		st.Usage = jobfiles.Usage{}
	}
}

// saveLocked writes the record of the run. Attempts are written later, and so after it.
func (st *start) saveLocked() {
	r := st.run
	if !st.run.m.closed && !r.set.isStopped(r) {
		r.ledger.saveRun(r)
	}
}

// beginLocked queues the tasks of a new or restored run that may start, or starts the goroutine of a pending one.
func (r *Run) beginLocked() {
	if !r.hasEndedLocked() {
		r.m.retention.ProtectGivers(r.id, r.Options.Start)
		r.watchHoldersLocked()
	}
	if r.Options.Pace != nil {
		r.allocExtraLocked() // a restored run may have no paced tasks, and must still halt
	}

	if r.phase != life.RunPending {
		r.advanceLocked()
		return
	}

	r.m.consumers.addLocked(r.id, r.Options)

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
		r.beginHaltLocked(tasks.CauseNotStarted, tasks.NotStartedPrefix+err.Error())
		r.cancelLocked(tasks.StopCancel)
	}
}

// isWaitingLocked is false if the run was released or stopped, or if the next start of the agent must continue.
func (st *start) isWaitingLocked() bool {
	r := st.run
	return !st.run.m.closed && r.phase == life.RunPending && !r.set.isStopped(r)
}

// awaitConditions returns when the jobs that the run waits for have ended, and its time has come. For a schedule it returns
// only with an error.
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
	if !when.Schedule.IsZero() { // its time has come, even if the clock was set back since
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
		at, _ := calendar.In(when.At, when.Zone) // the text names its zone in any case
		return &tasks.Wait{Code: tasks.WaitTime, At: at}
	}
	if t.Class.Matched() {
		return &tasks.Wait{Code: tasks.WaitSelection}
	}
	return &tasks.Wait{Code: tasks.WaitNoMatch, Detail: t.run.m.sched.Explain(t.Class)}
}

// waitingSince returns since when t waits for a worker.
func (t *task) waitingSince() time.Time {
	since := max(t.queuedAt, t.run.changeLocked().Released)
	if rec := t.run.startRecordLocked(); rec != nil {
		since = max(since, rec.Released)
	}
	return since.Time()
}
