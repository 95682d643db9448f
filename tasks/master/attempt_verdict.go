package master

import (
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
)

// busyPause is how long a worker gets no tasks after rejecting one because it was too busy.
const busyPause = 200 * time.Millisecond

// finish applies a verdict of package life to a, which decides whether its task ends, is requeued
// or waits. It keeps no reference to v.Outcome.
func (a *attempt) finish(v life.Verdict) {
	t := a.t
	if v.Avoid != 0 {
		a.avoidWorker(v.Avoid)
	}

	switch v.Next {
	case life.Queue:
		if v.Reason == life.Retried || !a.hasRivals() { // a backoff must not delay the replacement of a silent attempt
			t.planDelay(v.Delay)
		}
		a.retire(v)
		t.requeue()
	case life.Stay:
		a.retire(v)
	case life.Fail:
		a.retire(v)
		t.end(tasks.StateFailed, v.Outcome)
	case life.End:
		a.endTask(v.Outcome)
	case life.AwaitRivals:
		a.keepFailure(v.Outcome)
	case life.BarWorker:
		a.handleSetupFailure(v.Outcome)
	}
}

// retire closes an attempt whose outcome doesn't become the task's result, and updates the counters
// and the journal.
func (a *attempt) retire(v life.Verdict) {
	t := a.t
	hasBegun := !v.Reason.IsUnstarted()

	if v.Uncounted {
		t.starts = max(t.starts, 1) - 1
	}
	if v.Reason != life.Returned { // recalls are frequent, so don't allocate taskExtra for them
		t.allocExtra().setbacks.Count(v.Reason)
	}

	a.noteReason(v.Reason)
	if hasBegun && v.Outcome != nil {
		a.addPast(v.Outcome)
	}

	if !v.Reason.MayHaveRun() {
		a.setStarting(false)
	}
	a.close()
	if v.Reason == life.Retried {
		t.withdrawEntry() // a further attempt would not wait for the delay
	}

	// An unstarted attempt needs no record: after a restart, the worker reports that it doesn't
	// have it.
	needsRecord := hasBegun || t.open != nil
	if taskEnds := v.Reason == life.Replaced; needsRecord && !taskEnds {
		t.run.attempts.closed(t, a.number)
	}
}

// noteReason updates the statistics, the log and what the master knows about the worker.
func (a *attempt) noteReason(r life.Reason) {
	t, w := a.t, a.worker()
	stats := &t.run.m.stats

	switch r {
	case life.Declined, life.Exhausted:
		stats.Rejected++
		w.pause(busyPause)
	case life.Draining:
		stats.Rejected++
		w.setDraining(true)
	case life.Refused:
		stats.Rejected++
		t.extra.refusedBy = w.Info.Name
	case life.Unable:
		stats.Moved++
		a.log("tasks: attempt moved, because its worker couldn't start it")
	case life.Unprepared:
		stats.Moved++
	case life.Moved:
		stats.Recalled++
	case life.Retried:
		a.countRetry()
	case life.RoomMade:
		a.noticeFullDisk("it cleared its caches and the task will run again")
	case life.DiskFull:
		a.noticeFullDisk("the task will run again on another worker")
	case life.Interrupted:
		a.log("tasks: attempt interrupted, its worker was stopped")
	case life.Lost:
		t.extra.lostOn = w.Info.Name
	}
}

func (a *attempt) log(message string) {
	a.t.run.m.cfg.log().Info(message, "task", a.t.ID, "attempt", a.number, "worker", a.worker().Info.Name)
}

// endTask ends the task with the outcome of a, and dismisses its other attempts.
func (a *attempt) endTask(o *tasks.Outcome) {
	a.show()
	for rival := range a.t.attempts {
		if rival == a {
			continue
		}

		if o.Code != tasks.OK {
			rival.expectLateCopies()
		}
		rival.dismiss(a)
	}

	a.t.end(life.StateOf(o), o)
}

// dismiss closes a because another attempt, by, has produced the task's result. If a is still
// running, its worker is told to stop it.
func (a *attempt) dismiss(by *attempt) {
	o := &tasks.Outcome{Code: tasks.Cancelled, Text: fmt.Sprintf("replaced by the result of attempt %d", by.number)}

	switch {
	case a.hasFailed():
		o = a.extra.failure
	case a.hasRun():
		a.acknowledgeLater()
	default:
		a.worker().sendStop(a.key(), tasks.StopSuperfluous)
		a.keepHoldUntilStopped()
	}
	a.retire(life.Verdict{Reason: life.Replaced, Outcome: o})
}

// facts describes a and its task for the decisions of package life.
func (a *attempt) facts() life.Facts {
	t := a.t
	f := life.Facts{
		Options:  t.options(),
		Stopping: t.Stop != 0,
		Bound:    t.Bound != nil,

		Starts:          int(t.starts),
		Retries:         int(t.retries),
		HasAttemptsLeft: t.hasAttemptsLeft(),

		Worker:          a.worker().Info.Name,
		Step:            a.seat.Step,
		SavedCheckpoint: t.isFreeAttempt(a.number),
		HasRivals:       a.hasRivals(),
	}

	if t.extra != nil {
		f.Setbacks = t.extra.setbacks
		f.Deaths = int(t.extra.deaths)
	}
	return f
}

// factsOf returns the facts that package life needs to judge the outcome o. A success needs none.
func (a *attempt) factsOf(o *tasks.Outcome) life.Facts {
	if life.IsSuccess(o) {
		return life.Facts{}
	}

	f := a.facts()
	f.HasOtherWorker = a.hasOtherWorker(schedule.Unable) && !a.t.hasLostHeldInput(o)
	f.HasFiles = hasFiles(o)
	f.LacksRepository = a.lacksRepository(o)
	f.Overtaken = a.wasOvertaken()
	f.KeepsFailure = f.HasRivals && a.t.situation().KeepsFailure(a.number)
	return f
}

// hasOtherWorker reports whether any worker could still run the task if it avoided the worker of a.
func (a *attempt) hasOtherWorker(why schedule.Aversion) bool {
	t := a.t
	return t.Bound == nil && t.run.m.sched.HasWorker(&t.Task, why, a.seat.Worker)
}

// wasOvertaken reports whether a newer attempt started while a was running, and has since been lost
// or has failed and is being retried.
func (a *attempt) wasOvertaken() bool {
	t := a.t
	isNewer := func(p record.Past) bool {
		wasLost := p.Started != 0 && p.Code == tasks.Lost
		wasRetried := !p.StartFailed && t.isRetriedAfter(p.N)
		return p.N > a.number && (wasLost || wasRetried)
	}
	return t.Stop == 0 && t.extra != nil && slices.ContainsFunc(t.extra.past, isNewer)
}

// hasAttemptsLeft reports whether Options.Attempts allows another attempt.
func (t *task) hasAttemptsLeft() bool {
	counted := int(t.starts) - int(t.retries)
	for a := range t.attempts {
		if t.isFreeAttempt(a.number) {
			counted--
		}
	}
	return counted < t.run.Options.Attempts
}

// noticeFullDisk tells the followers why the task of a is repeated.
func (a *attempt) noticeFullDisk(remedy string) {
	a.log("tasks: attempt failed on a full disk and will be retried")

	text := "the disk of " + a.worker().Info.Name + " was full, so " + remedy
	a.t.run.noticeLocked(text, text)
}
