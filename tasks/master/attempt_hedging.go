package master

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/patience"
	"github.com/scagent/scagent/tasks/schedule"
)

// With Options.Hedge, once all tasks of a run have been handed out, idle slots are used to start
// second attempts of unusually slow tasks (stragglers).

const (
	// stragglerFactor defines a straggler: a task that has run this many times longer than the
	// median.
	stragglerFactor = 3
	// maxRunTimes is the number of recent running times from which the median is computed.
	maxRunTimes = 255
	// The search for stragglers repeats after a quarter of the median, within these bounds.
	minHedgeInterval = 50 * time.Millisecond
	maxHedgeInterval = 500 * time.Millisecond
	// minHedgePause is the minimum time between searches. It applies when a success near the end of
	// a run triggers an early search.
	minHedgePause = 10 * time.Millisecond
)

// hedging is the state of a run with Options.Hedge. Master.mu guards it.
type hedging struct {
	runTimes  []time.Duration // ring buffer with the times of recent successful attempts
	successes int

	timer    *time.Timer // starts the next search
	searched time.Time   // start of the last search
}

// median returns the median running time, or 0 if no task has succeeded.
func (h *hedging) median() time.Duration {
	if len(h.runTimes) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(h.runTimes))[len(h.runTimes)/2]
}

// startHedgingLocked starts the periodic search for stragglers of r, unless it has already started.
func (r *Run) startHedgingLocked() {
	if e := r.allocExtraLocked(); e.hedging == nil {
		e.hedging = &hedging{timer: r.m.after(minHedgeInterval, r.hedgeLocked)}
	}
}

// noteSuccessLocked records the running time of a successful attempt. Near the end of the run it
// also triggers a search, because a straggler could use the freed slot.
func (r *Run) noteSuccessLocked(o *tasks.Outcome) {
	if !r.Options.Hedge {
		return
	}

	r.startHedgingLocked()
	h := r.extra.hedging
	if len(h.runTimes) < maxRunTimes {
		h.runTimes = append(h.runTimes, 0)
	}
	h.runTimes[h.successes%maxRunTimes] = max(1, o.Finished.Sub(o.Started))
	h.successes++

	if r.isAtEndLocked() {
		h.timer.Reset(minHedgePause - time.Since(h.searched))
	}
}

// hedgeLocked gives idle slots to stragglers, and repeats that until r has ended.
func (r *Run) hedgeLocked() {
	if r.hasEndedLocked() {
		return
	}

	h := r.extra.hedging
	h.searched = time.Now()

	median := h.median()
	interval := maxHedgeInterval
	if median > 0 {
		interval = min(max(median/4, minHedgeInterval), maxHedgeInterval)
	}
	h.timer.Reset(interval)

	if !r.isAtEndLocked() {
		return
	}

	open := r.byIndexLocked(r.m.lists[:endedList])
	places := r.placesLocked()
	for _, t := range open {
		for a := range t.attempts {
			if a.worker().answers() {
				places--
			}
		}
	}

	answers := func(w *schedule.Worker) bool { return ownerOf(w).answers() || ownerOf(w).isUntried() }
	for _, t := range open {
		if places <= 0 || !t.isStraggler(median) || !t.limitsHaveRoom() {
			continue
		}

		t.vacateSeat()
		if r.m.sched.AssignIdle(&t.Task, answers) {
			t.allocExtra().hedged = true
			places--
		}
	}
}

// isUntried reports whether w is unconnected only because no task has needed it yet.
func (w *worker) isUntried() bool { return w.isIdle() && w.dialErr == nil }

// isAtEndLocked reports whether all tasks that r has received so far have been assigned to workers.
// r needn't be sealed, because its client may wait for results before adding more tasks.
func (r *Run) isAtEndLocked() bool {
	if r.extra.pacing.len() > 0 || r.m.sched.First(r.id) != nil {
		return false
	}
	return r.set.unloaded() == 0
}

// placesLocked returns how many attempts of r may run at once.
func (r *Run) placesLocked() int {
	places := r.set.limit()
	if pace := r.Options.Pace; pace != nil {
		places = min(places, pace.AtOnce(int(r.count)))
	}
	return r.changeLocked().Limit(places)
}

// isStraggler reports whether t should get a further attempt: all its workers are silent, or its first attempt is slow.
func (t *task) isStraggler(median time.Duration) bool {
	if t.open == nil || t.hasEnded() || t.hasEntry() {
		return false
	}
	if t.failedAttempt() != nil || t.delayLeft() > 0 || !t.mayGetFurther() {
		return false
	}

	open, silent := 0, 0
	for a := range t.attempts {
		open++
		if !a.worker().answers() {
			silent++
		}
	}
	if silent == open {
		return open < patience.MaxOpen && t.run.m.hearsOthersLocked()
	}

	a := t.open
	wasHedged := t.extra != nil && t.extra.hedged
	if open > 1 || wasHedged || a.hasRun() || median == 0 {
		return false
	}
	return a.ageAt(a.t.run.m.readClockLocked()) >= stragglerFactor*median
}

// resumeHedgingLocked starts the search for stragglers of a restored run. It reads the running
// times from before the restart from the run's results, in the background.
func (r *Run) resumeHedgingLocked() {
	if r.extra != nil && r.extra.hedging != nil {
		return
	}

	r.startHedgingLocked()
	r.m.after(0, func() { r.m.wg.Go(r.readRunTimes) })
}

func (r *Run) readRunTimes() {
	var successes []tasks.Outcome
	for result := range r.Each() {
		if result.State == tasks.StateDone {
			successes = append(successes, tasks.Outcome{Started: result.Started, Finished: result.Finished})
		}
		if len(successes) == maxRunTimes {
			break
		}
	}

	r.m.mu.Lock()
	defer r.m.mu.Unlock()
	for i := range successes {
		r.noteSuccessLocked(&successes[i])
	}
}
