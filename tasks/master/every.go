package master

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/calendar"
	"github.com/scagent/scagent/tasks/schedule"
)

// A schedule is a pending run that submits a copy of itself at each of its times. The copy names the schedule and the
// time. So a time runs once, even if the agent is killed before the record of the schedule is written again.

// maxAhead is how far the last time of a schedule may be in the future. Beyond that, the clock was wrong then.
const maxAhead = 24 * time.Hour

// repeatLocked runs a schedule until ctx ends. It releases the lock while it waits.
func (r *Run) repeatLocked(ctx context.Context, when *tasks.Start) error {
	m, st := r.m, r.extra.start
	if when.At.IsZero() { // the submission is not one of its times
		st.Last = cmp.Or(st.Last, schedule.StampOf(r.id.Time()))
	}
	times, err := calendar.Parse(when.Every, r.scheduleZone(when), cmp.Or(when.At, r.id.Time()))
	for err == nil {
		now, changed := m.cfg.Now(), &bell{}
		if st.Last.Time().After(now.Add(maxAhead)) {
			st.Last = schedule.StampOf(now)
		}
		if !st.LastRun.IsZero() && st.LastResult == "" {
			changed = cmp.Or(r.checkLastRunLocked(ctx, times, now), changed)
		}
		due := times.Next(st.Last.Time())
		st.why = []string{st.describe(when.Every, due)}
		if now.Before(due) || ctx.Err() != nil {
			err = m.waitLocked(ctx, changed, min(due.Sub(now), clockInterval))
		} else { // times that were missed run once
			err = r.submitCopyLocked(ctx, now)
		}
	}
	return err
}

// describe returns the state of a schedule for lists.
func (st *start) describe(every string, next time.Time) string {
	text := fmt.Sprintf("every %s: next at %s", every, calendar.Format(next))
	if !st.LastRun.IsZero() {
		text += fmt.Sprintf("; last %s %s", st.LastRun.Short(), cmp.Or(st.LastResult, "has not ended"))
	}
	if st.LeftOut > 0 {
		text += fmt.Sprintf("; %d left out", st.LeftOut)
	}
	return text
}

// checkLastRunLocked leaves out the times at which the last run of a schedule went on. It notes the result if that run has
// ended, and otherwise returns its bell. It releases the lock meanwhile.
func (r *Run) checkLastRunLocked(ctx context.Context, times *calendar.Schedule, now time.Time) *bell {
	m, st := r.m, r.extra.start
	last, changed, err := m.watchJobLocked(ctx, st.LastRun)
	if !last.Open() {
		now = m.cfg.Now().Add(-time.Since(last.FinishedAt))
	}
	for due := times.Next(st.Last.Time()); !due.After(now); due = times.Next(due) {
		st.Last, st.LeftOut = schedule.StampOf(due), st.LeftOut+1
	}
	switch {
	case last.Open():
		return changed
	case err != nil:
		st.LastResult = "was removed"
	case last.Succeeded():
		st.LastResult = "done"
	default:
		st.LastResult = "failed"
		if m.cfg.Jobs != nil {
			m.mu.Unlock()
			m.cfg.Jobs.ScheduleFailed(r.id, last, m.firstFailure(last.Run, st.sub.Target))
			m.mu.Lock()
		}
	}
	r.saveStartLocked()
	return nil
}

// submitCopyLocked starts a run of a schedule, or waits a while if that fails. It releases the lock meanwhile.
func (r *Run) submitCopyLocked(ctx context.Context, now time.Time) error {
	m, s := r.m, r.extra.start.sub
	s.Options.Key, s.Options.Start = "", &tasks.Start{At: now, Schedule: r.id}
	submit := m.Submit
	if r.batch != nil {
		submit = r.batch.submitCopy
	}
	m.mu.Unlock()
	run, err := submit(ctx, s)
	m.mu.Lock()
	if err != nil {
		m.cfg.Logger.Printf("[WARN] tasks: a schedule cannot start a run, and tries again: schedule=%s err=%q", r.id, err)
		return m.waitLocked(ctx, &bell{}, clockInterval)
	}
	m.noteCopyLocked(run.id, s.Options.Start)
	r.saveStartLocked()
	return nil
}

// noteCopyLocked tells a schedule of a run that it has started. when is the Start of any run, or nil.
func (m *Master) noteCopyLocked(run tasks.ID, when *tasks.Start) {
	if when == nil {
		return
	}
	if r := m.run(when.Schedule); r != nil && r.pending() && r.extra.start.LastRun.Compare(run) < 0 {
		st := r.extra.start
		st.Last, st.LastRun, st.LastResult = schedule.StampOf(when.At), run, ""
	}
}

// submitCopy submits the tasks of a detached batch as another one, except those that were cancelled.
func (b *Batch) submitCopy(ctx context.Context, s tasks.Submission) (*Run, error) {
	b.m.mu.Lock()
	blocks := slices.Clone(b.stored.item.blocks)
	b.m.mu.Unlock()
	run, err := b.m.OpenBatch(s.Target, s.Options, b.limit)
	if err != nil {
		return nil, err
	}
	for id := range eachID(blocks) {
		if r, _ := b.m.Task(id); r.State == tasks.StateCancelled { // an error shows below
			continue
		}
		t, rec, n, err := b.m.taskInBlock(id)
		if err == nil {
			_, err = run.AddAt(ctx, rec.Indexes[n], &t, rec.needs(n)...)
		}
		if err != nil {
			run.Cancel(tasks.StopCancel)
			return nil, err
		}
	}
	return run.Run, run.Commit()
}
