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
	"github.com/scagent/scagent/tasks/wire"
)

// A schedule is a pending run that submits a copy of itself at each of its times. The copy names the schedule and the
// time. So a time runs once, even if the agent is killed before the record of the schedule is written again.

// maxAhead is how far the last time of a schedule may be in the future. Beyond that, the clock was wrong then.
const maxAhead = 24 * time.Hour

// repeatLocked runs a schedule until ctx ends. It releases the lock while it waits.
func (r *Run) repeatLocked(ctx context.Context, when *tasks.Start) error {
	m, st := r.m, r.extra.start
	zone, err := calendar.Zone(when.Zone)
	if err != nil {
		return err
	}
	origin := cmp.Or(when.At, r.id.Time()).In(zone)
	times, err := calendar.Parse(when.Every, origin)
	if err != nil {
		return err
	}
	next := func() time.Time {
		if st.Last == 0 && !when.At.IsZero() {
			return times.First()
		}
		return times.Next(cmp.Or(st.Last.Time(), origin))
	}
	leaveOut := func(until time.Time) {
		for due := next(); st.LastResult == "" && !st.LastRun.IsZero() && !due.After(until); due = next() {
			st.Last, st.LeftOut = schedule.StampOf(due), st.LeftOut+1
		}
	}
	st.why = func() string {
		if last := m.run(st.LastRun); last != nil && last.ended < last.count {
			leaveOut(m.cfg.Now())
		}
		return st.describe(when.Every, next())
	}
	for ctx.Err() == nil && !m.closed {
		now, due := m.cfg.Now(), next()
		switch {
		case !st.LastRun.IsZero() && st.LastResult == "":
			r.checkLastRunLocked(ctx, leaveOut)
		case st.Last.Time().After(now.Add(maxAhead)):
			st.Last = schedule.StampOf(now)
		case now.Before(due):
			m.waitLocked(ctx, &bell{}, min(due.Sub(now), clockInterval))
		default: // times that were missed run once
			r.submitCopyLocked(ctx, now)
		}
	}
	return cmp.Or(ctx.Err(), ErrClosed)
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

// checkLastRunLocked waits for a change of the last run of a schedule. If the run has ended, it notes the result instead,
// and leaves out the times until that end. It releases the lock meanwhile.
func (r *Run) checkLastRunLocked(ctx context.Context, leaveOut func(until time.Time)) {
	m, st, id := r.m, r.extra.start, r.extra.start.LastRun
	if last := m.run(id); last != nil && last.ended < last.count {
		m.watchLocked(id)(ctx) // the caller checks ctx
		return
	}
	m.mu.Unlock()
	last, _, err := m.Overview(id)
	failed := last.Done < last.Tasks()
	if failed && m.cfg.Jobs != nil {
		m.cfg.Jobs.ScheduleFailed(r.id, last)
	}
	m.mu.Lock()
	if err == nil {
		leaveOut(m.cfg.Now().Add(-time.Since(last.FinishedAt)))
	}
	switch {
	case err != nil:
		st.LastResult = "was removed"
	case failed:
		st.LastResult = "failed"
	default:
		st.LastResult = "done"
	}
	r.saveStartLocked()
}

// submitCopyLocked starts a run of a schedule. It releases the lock meanwhile.
func (r *Run) submitCopyLocked(ctx context.Context, now time.Time) {
	m, s := r.m, r.extra.start.sub
	s.Options.Key, s.Options.Start = "", &tasks.Start{At: now, Schedule: r.id}
	var run *Run
	var err error
	m.mu.Unlock()
	if r.batch != nil {
		run, err = r.batch.submitCopy(ctx, s.Options)
	} else {
		run, err = m.Submit(ctx, s)
	}
	m.mu.Lock()
	if err != nil {
		m.cfg.Logger.Printf("[WARN] tasks: a schedule cannot start a run, and tries again: schedule=%s err=%q", r.id, err)
		m.waitLocked(ctx, &bell{}, clockInterval)
		return
	}
	m.noteCopyLocked(run.id, s.Options.Start)
	r.saveStartLocked()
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

// submitCopy submits the tasks of a detached batch as another one.
func (b *Batch) submitCopy(ctx context.Context, o tasks.Options) (*Run, error) {
	b.m.mu.Lock()
	blocks := slices.Clone(b.stored.item.blocks)
	b.m.mu.Unlock()
	run, err := b.m.OpenBatch(b.common.Target, o, b.limit)
	if err != nil {
		return nil, err
	}
	for id := range eachID(blocks) {
		var t tasks.Task
		rec, n, err := b.m.blockOf(id)
		if err == nil {
			t, err = wire.DecodeTask(rec.Specs[n])
		}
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
