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
	"github.com/scagent/scagent/tasks/master/internal/rounds"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/syntax/calendar"
)

// A run is pending while it waits for other jobs (after.go), for its time, or for the workers that its target selects.
// Its tasks are in no queue until then (pace.go), and a goroutine does the waiting. A pending run for several workers
// has one task. That becomes the task of the first worker, and the other workers get new ones.
//
// A schedule is a run that stays pending, see every.go.

const (
	// clockInterval is how often a run that waits for a time reads the clock, which may have been set.
	clockInterval = time.Minute
	// settleTime is how long the list of workers may still be incomplete after a start.
	settleTime = 5 * time.Second
)

// start waits for the conditions of a pending run, and then releases its tasks. For a schedule it starts the runs.
type start struct {
	m   *Master // constant
	run *Run    // constant

	// guarded by Master.mu
	record.Start
	sub  tasks.Submission // of a batch: its target and options
	spec []byte           // of sub
	why  []*tasks.Wait    // what it waits for; only nil: for workers
	end  context.CancelFunc

	recoveries *recoveries // nil: no task has missed a temporary file

	// Only schedules have the fields below.
	times     *calendar.Schedule // nil while it waits for other jobs
	turnTaken bool               // see takeTurnLocked
	turnEnded bell
	ranNow    bell // RunNow has started a run, or the schedule was changed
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
		r.allocExtraLocked().start = &start{m: r.m, run: r, Start: *rec, sub: *s, spec: spec, end: func() {}}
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
	}
}

// saveLocked writes the record of the run. Attempts are written later, and so after it.
func (st *start) saveLocked() {
	r := st.run
	if !st.m.closed && !r.set.isStopped(r) {
		r.ledger.saveRun(r)
	}
}

// beginLocked queues the tasks of a new or restored run that may start, or starts the goroutine of a pending one.
func (r *Run) beginLocked() {
	if !r.hasEndedLocked() {
		r.m.retention.ProtectGivers(r.id, r.Options.Start)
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
	m, r := st.m, st.run
	m.mu.Lock()
	defer m.scheduleAndUnlock()

	workers, err := st.awaitLocked(ctx)

	switch {
	case m.closed || ctx.Err() != nil || r.set.isStopped(r): // the next start continues, or the run was cancelled
	case r.phase != life.RunPending: // it was halted
	case errors.Is(err, tasks.ErrNoMatch) || errors.Is(err, tasks.ErrBadTarget):
		st.saveLocked()
		r.tasks[0].failUnscheduled(tasks.NeverReached, err.Error())
	case err != nil:
		r.beginHaltLocked(tasks.CauseNotStarted, tasks.NotStartedPrefix+err.Error())
		r.cancelLocked(tasks.StopCancel)
	default:
		st.releaseLocked(workers)
	}
}

// awaitLocked returns when the run may start, with the workers of a target that binds tasks. It releases the lock while it
// waits.
func (st *start) awaitLocked(ctx context.Context) ([]*schedule.Worker, error) {
	r := st.run
	if when := r.Options.Start; when != nil {
		if rounds.IsRemake(r.Options) && !r.hasEndedLocked() {
			st.inheritFilesLocked()
		}
		if err := st.awaitJobsLocked(ctx, slices.Concat(when.After, when.AfterAny)); err != nil {
			return nil, err
		}
		if when.Every != "" {
			return nil, st.repeatLocked(ctx, when)
		}
		for now := st.m.cfg.Now; now().Before(when.At); {
			at, _ := calendar.In(when.At, when.Zone) // the text names its zone in any case
			st.why = []*tasks.Wait{{Code: tasks.WaitTime, At: at}}
			if err := st.m.waitLocked(ctx, &bell{}, min(when.At.Sub(now()), clockInterval)); err != nil {
				return nil, err
			}
		}
	}

	return st.selectAfterHoldLocked(ctx)
}

// selectAfterHoldLocked is the last step of awaitLocked. The workers are those that are there when the run is not held,
// and the time for a first match begins again at each release.
func (st *start) selectAfterHoldLocked(ctx context.Context) ([]*schedule.Worker, error) {
	r := st.run
	for {
		if err := r.awaitReleaseLocked(ctx); err != nil {
			return nil, err
		}

		st.why = nil
		needsWorkers := schedule.BindsTasks(st.sub.Target) && r.tasks[0].Bound == nil
		if !needsWorkers || ctx.Err() != nil {
			return nil, ctx.Err()
		}

		released := r.changeLocked().Released
		workers, err := st.awaitWorkersLocked(ctx)

		gaveUpEarly := errors.Is(err, tasks.ErrNoMatch) && r.changeLocked().Released != released
		if !r.onHoldLocked() && !gaveUpEarly {
			return workers, err
		}
	}
}

// awaitWorkersLocked resolves the target of a pending run. Hosts often start together, so it looks again a moment
// after a match that it had to wait for. It releases the lock while it waits.
func (st *start) awaitWorkersLocked(ctx context.Context) ([]*schedule.Worker, error) {
	m := st.m
	class := st.run.tasks[0].Class
	s := st.sub
	began := time.Now()

	m.sched.Enter(class) // the task may be cancelled meanwhile
	defer m.sched.Leave(class)

	s.Options.Unmatched = false
	s.WaitAtMost = 0
	if s.Options.Start == nil { // it has waited since its submission or its last release
		since := max(schedule.StampOf(st.run.id.Time()), st.run.changeLocked().Released)
		s.WaitAtMost = max(m.cfg.Grace, s.Options.WaitWorkers-time.Since(since.Time()))
	}
	if isOfSchedule(&s.Options) {
		s.Options.WaitWorkers = max(scheduledWait(&s.Options), m.graceLeftLocked(s.Options.Start.Schedule))
	}

	sel, err := m.roster.awaitLocked(ctx, &s, class)
	moreMayCome := s.Options.Start == nil || time.Since(began) > m.cfg.DocumentWait || time.Since(m.resumedAt) < settleTime
	if err == nil && moreMayCome {
		m.waitLocked(ctx, &bell{}, m.cfg.DocumentWait) // the caller checks ctx
		sel, err = m.roster.awaitLocked(ctx, &s, class)
	}

	if s.Options.Start != nil {
		st.Selected = schedule.StampOf(time.Now())
		st.Missing = missingRecords(withoutBound(m.roster.missingLocked(&s, class), sel.bound))
		st.LeftOutList = m.roster.leftOutLocked(&s.Target, class, sel.mounts)
		st.WorkersLeftOut = leftOut(st.LeftOutList).line()
	}
	return sel.bound, err
}

// releaseLocked ends the pending of the run. If there are workers, each gets a task.
func (st *start) releaseLocked(workers []*schedule.Worker) {
	r := st.run
	m := st.m
	for i, w := range workers {
		if i == 0 {
			r.tasks[0].Bound = w
			r.tasks[0].referToWorker(1) // it is blocked
			continue
		}

		t := &task{index: r.count}
		t.ID = m.ids.Next()
		t.Bound = w
		r.tasks = append(r.tasks, t)
		r.addTaskLocked(r.tasks[0].Class, t, &st.sub.Task, st.spec, time.Now())
		m.cfg.History.Add(t.submittedEvent())

		t.start()
		for f := range r.followers {
			if f.all {
				f.watchLocked(t)
			}
		}
		m.store.addRun(r)
	}

	r.moveLocked(life.RunActive)
	st.Pending = false
	st.Released = schedule.StampOf(time.Now())
	st.saveLocked()
	r.advanceLocked()
}

// pendingReason returns what a task of a pending run waits for.
func (t *task) pendingReason() *tasks.Wait {
	if why := cmp.Or(t.run.extra.start.why...); why != nil {
		return why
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
