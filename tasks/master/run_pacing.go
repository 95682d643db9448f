package master

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
)

// pacing blocks the tasks that their run doesn't allow to start yet, because the run is pending, is
// on hold, or has reached its concurrency limit. Master.mu guards it.
type pacing struct {
	later   sortedTasks // the blocked tasks; zero until the first is added
	resting int         // places that stay unused until a -pause is over
	unsent  int         // number of calls of Batch.CountUnsent
}

func (r *Run) pacingLocked() *pacing { return &r.allocExtraLocked().pacing }

func (p *pacing) add(t *task) {
	if p.later.BTreeG == nil {
		p.later = newSortedTasks()
	}
	p.later.ReplaceOrInsert(t)
}

func (p *pacing) remove(t *task) { p.later.Delete(t) }

func (p *pacing) reason(t *task) *tasks.Wait {
	if t.run.phase == life.RunPending {
		return t.pendingReason()
	}
	return cmp.Or(t.run.diskReasonLocked(), &tasks.Wait{Code: tasks.WaitTurn})
}

// len returns the number of tasks that wait.
func (p *pacing) len() int {
	if p.later.BTreeG == nil {
		return 0
	}
	return p.later.Len()
}

// isPaced reports whether t waits for the pacing.
func (t *task) isPaced() bool { return t.phase == life.Blocked && t.blocker() == t.run.pacingLocked() }

// pacedLocked reports whether new tasks of r must wait in the pacing until advanceLocked queues
// them.
func (r *Run) pacedLocked() bool {
	hasLimit := r.Options.Pace != nil || r.pacesLimit
	return hasLimit || r.phase == life.RunPending || r.changedLocked()
}

// start queues a task that has had no attempt, or leaves that to advanceLocked.
func (t *task) start() {
	switch {
	case t.extra != nil && t.extra.draft != nil:
		t.failDraft()
	case t.run.pacedLocked() && !t.needsLookup():
		t.block(t.run.pacingLocked())
	default:
		t.enqueue(false)
	}
}

// resume requeues a task that has already been through the pacing. If its run was changed, the task
// must go through the pacing again.
func (t *task) resume(again bool) {
	if t.run.changedLocked() {
		t.block(t.run.pacingLocked())
		t.run.advanceAfterReturnLocked(t)
		return
	}
	t.enqueue(again)
}

// advanceAfterReturnLocked calls advanceLocked after tasks have returned to the pacing, and records
// that the attempts of those still blocked are closed.
func (r *Run) advanceAfterReturnLocked(returned ...*task) {
	r.advanceLocked()

	// A task may wait for a long time, and a restart must not look for its last attempt on a
	// worker.
	for _, t := range returned {
		if t.attempt > 0 && t.phase == life.Blocked {
			t.run.attempts.closed(t, t.attempt)
		}
	}
}

// advanceLocked queues as many paced tasks as r allows, or halts it.
func (r *Run) advanceLocked() {
	if r.extra == nil || r.phase != life.RunActive {
		return
	}

	r.haltIfReachedLocked()
	if r.phase == life.RunHalting || r.onHoldLocked() || r.inquiryLocked() != nil {
		return
	}

	p := &r.extra.pacing
	limit := r.atOnceLocked()
	waiting := r.set.unloaded()

	// A single task that was changed keeps its place by age among the single tasks of its class.
	again := r.changedLocked() && len(r.tasks) == 1

	placesTaken := func() int { return int(r.count-r.ended) - waiting - p.len() + p.resting }
	for p.len() > 0 && placesTaken() < limit {
		t, _ := p.later.Min()
		t.enqueue(again)
	}
}

// atOnceLocked returns how many tasks of r may be queued or run at a time.
func (r *Run) atOnceLocked() int {
	limit := math.MaxInt
	if r.pacesLimit {
		limit = r.set.limit()
	}
	if pace := r.Options.Pace; pace != nil {
		limit = min(limit, pace.AtOnce(int(r.count)))
	}
	return r.changeLocked().Limit(limit)
}

// pause returns the value of -pause.
func (r *Run) pause() time.Duration {
	if r.Options.Pace == nil {
		return 0
	}
	return r.Options.Pace.Pause
}

// restLocked implements -pause. If the ended task really ran, its place stays unused for the
// duration pause.
func (r *Run) restLocked(ended *tasks.Result, pause time.Duration) {
	if pause <= 0 || ended.Attempt == 0 || ended.Reused {
		return
	}

	r.allocExtraLocked().resting++
	r.m.after(pause, func() {
		r.extra.resting--
		r.advanceLocked()
	})
}

// resumePauseLocked waits for the rest of the pause after a task that ended before a restart.
func (r *Run) resumePauseLocked(ended *tasks.Result) {
	pause := record.Delay{Until: schedule.StampOf(ended.FinishedAt.Add(r.pause())), Length: r.pause()}
	r.restLocked(ended, pause.Left(r.m.cfg.Now()))
}

// CountUnsent reports a task that the client was unable to create. It counts as a failure for the
// batch's Halt condition, and the batch is listed as interrupted.
func (b *Batch) CountUnsent() error {
	if b.durable && b.Options.Detached {
		return fmt.Errorf("%w: a detached batch doesn't accept unsent; hint: remove that line", tasks.ErrBadTask)
	}

	b.m.mu.Lock()
	defer b.m.scheduleAndUnlock()

	if b.sealed {
		return tasks.ErrSealed
	}

	b.allocExtraLocked().unsent++
	if b.extra.unsent == 1 {
		b.ledger.saveRun(b.Run)
	}
	b.advanceLocked()
	return nil
}

// Unsent returns how often CountUnsent was called.
func (b *Batch) Unsent() int {
	b.m.mu.Lock()
	defer b.m.mu.Unlock()

	return b.unsentLocked()
}

func (b *Batch) unsentLocked() int {
	if b.extra == nil {
		return 0
	}
	return b.extra.unsent
}
