package master

import (
	"fmt"
	"math"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// pacing has the tasks of a run that are not queued yet: the run is pending or on hold, or as many tasks go on as it allows.
// Master.mu guards it.
type pacing struct {
	later   []*task // in the order in which they start; may have tasks that were cancelled
	held    int     // how many of them were not
	resting int     // places that are free after a pause
	unsent  int     // see Batch.CountUnsent
}

// pacedLocked reports whether new tasks of r wait for advanceLocked.
func (r *Run) pacedLocked() bool {
	hasLimit := r.Options.Pace != nil || r.kind == detachedBatch
	return hasLimit || r.pendingLocked() || r.changedLocked()
}

// start queues a new task, or leaves that to advanceLocked.
func (t *task) start() {
	t.notify()
	if !t.run.pacedLocked() {
		t.enqueue(false)
		return
	}

	p := &t.run.allocExtraLocked().pacing
	p.later = append(p.later, t)
	t.hold()
}

// postponeLocked returns tasks that have neither a worker nor a queue to pacing.later, and queues as many as r allows.
func (r *Run) postponeLocked(ts []*task) {
	p := &r.extra.pacing
	if len(ts) == 1 {
		i, _ := slices.BinarySearchFunc(p.later, ts[0], compareTasks)
		p.later = slices.Insert(p.later, i, ts[0])
	} else {
		p.later = slices.Concat(ts, p.later)
		slices.SortFunc(p.later, compareTasks)
	}

	for _, t := range ts {
		t.hold()
	}
	r.advanceLocked()

	// The task may wait for long, so a restart must not look for its last attempt on a worker.
	for _, t := range ts {
		if t.attempt > 0 && t.isHeld() {
			r.m.recorder.closedLocked(t, t.attempt)
		}
	}
}

// hold is called when t enters pacing.later.
func (t *task) hold() {
	t.backingOff = true
	if t.attempt > 0 {
		t.allocExtra().postponed = true
	}

	t.run.extra.held++
	if w := t.bound(); w != nil {
		w.refs++
	}
}

// isHeld reports whether t is in pacing.later.
func (t *task) isHeld() bool {
	postponed := t.extra != nil && t.extra.postponed
	return t.backingOff && (t.attempt == 0 || postponed)
}

// unhold is called when a held task starts or ends.
func (t *task) unhold() {
	t.backingOff = false
	if t.extra != nil {
		t.extra.postponed = false
	}

	t.run.extra.held--
	if w := t.bound(); w != nil {
		w.refs--
	}
}

// advanceLocked queues as many held tasks as r allows, or halts it.
func (r *Run) advanceLocked() {
	if r.extra == nil || r.pendingLocked() {
		return
	}
	if halted := r.haltsLocked(); halted || r.onHoldLocked() {
		return
	}

	p := &r.extra.pacing
	limit := r.atOnceLocked()
	waiting := 0
	if r.kind == detachedBatch {
		waiting = r.batch.stored.waiting
	}

	// A single task that was changed keeps its place by age among the single tasks of its class.
	again := r.changedLocked() && !r.kind.isBatch() && r.count == 1

	placesTaken := func() int { return int(r.count-r.ended) - waiting - p.held + p.resting }
	for len(p.later) > 0 && placesTaken() < limit {
		t := p.later[0]
		p.later[0] = nil
		p.later = p.later[1:]
		if t.isHeld() {
			t.unhold()
			r.m.sched.Queue(&t.Task, again)
		}
	}
}

// atOnceLocked returns how many tasks of r may be queued or run at a time.
func (r *Run) atOnceLocked() int {
	limit := math.MaxInt
	if r.kind == detachedBatch {
		limit = r.batch.limit
	}
	if pace := r.Options.Pace; pace != nil {
		limit = min(limit, pace.AtOnce(int(r.count)))
	}
	return r.changeLocked().Limit(limit)
}

// restLocked keeps the place of a task that has ended free for the pause of its run.
func (r *Run) restLocked(t *task) {
	if pace := r.Options.Pace; pace != nil && pace.Pause > 0 && t.attempt > 0 {
		r.allocExtraLocked().resting++
		r.m.after(pace.Pause, func() {
			r.extra.resting--
			r.advanceLocked()
		})
	}
}

// haltsLocked stops r if its condition is true, and reports whether it is.
func (r *Run) haltsLocked() bool {
	pace := r.Options.Pace
	if pace == nil || pace.Halt == (tasks.Halt{}) || r.extra.cancelText != "" {
		return r.extra.cancelText != ""
	}

	c, total := r.countsLocked(), -1
	if r.sealed {
		total = int(r.count) + r.extra.unsent
	}
	failed := c.Failed + c.Lost + r.extra.unsent
	r.extra.cancelText = pace.Halt.Reached(failed, failed+c.Done, total)
	if r.extra.cancelText == "" {
		return false
	}

	r.extra.cancelCause = &tasks.Cause{Code: tasks.CauseHalted}
	r.m.after(0, func() { // the end of a task is not complete yet
		if pace.Halt.Now {
			r.cancelLocked(tasks.StopCancel)
		} else {
			r.dropLocked()
		}
	})
	return true
}

// isStoppingLocked reports whether the master has decided to cancel r. A halt takes effect a moment later.
func (r *Run) isStoppingLocked() bool { return r.extra != nil && r.extra.cancelText != "" }

// CountUnsent counts a task that the client could not make as a failure, for the Halt of the batch only.
func (b *Batch) CountUnsent() error {
	if b.kind == detachedBatch { // the count is not stored
		return fmt.Errorf("%w: unsent is not for a detached batch; leave the line out", tasks.ErrBadTask)
	}

	b.m.mu.Lock()
	defer b.m.scheduleAndUnlock()

	if b.sealed {
		return tasks.ErrSealed
	}

	b.allocExtraLocked().unsent++
	b.advanceLocked()
	return nil
}

// countsLocked returns how many tasks of r are in each state.
func (r *Run) countsLocked() (c Counts) {
	if r.kind.isBatch() {
		return r.batch.counts
	}
	for _, t := range r.tasks {
		*c.of(t.state())++
	}
	return c
}
