package master

import (
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

// This file has the master's part in the caches of workers.

// maxRoomRepeats bounds repeatWithRoom. A task that does not fit can always make room, by the removal of its own inputs.
const maxRoomRepeats = 3

// noteOfferLocked notes that w gets a task of r. A worker keeps what the tasks of a batch share, see wire.Terms.
func (r *Run) noteOfferLocked(w *worker) {
	if !r.kind.isBatch() {
		return
	}

	extra := r.allocExtraLocked()
	if extra.offeredTo == nil {
		extra.offeredTo = map[*worker]bool{}
	}
	extra.offeredTo[w] = true
}

// withdrawLocked tells the workers of r, which has ended, that no further task follows.
func (r *Run) withdrawLocked() {
	if r.extra == nil {
		return
	}

	for w := range r.extra.offeredTo {
		if w.link != nil {
			w.link.SendAnnounce(r.id, nil)
		}
	}
	r.extra.offeredTo = nil
}

// repeatWithRoom queues the task of a again if a has failed on a full disk, and the next attempt may have room. It
// reports whether it did. That is not a retry. It counts as an attempt only if the program has run.
func (a *attempt) repeatWithRoom(o *tasks.Outcome) bool {
	t := a.t
	m := t.run.m
	roomWasMade := o.Cause.Is(tasks.CauseRoomMade) && o.Code != tasks.OK
	if t.Stop != 0 || !roomWasMade && !couldNotStoreResult(o) {
		return false
	}

	extra := t.allocExtra()
	hasRun := o.Fault != tasks.FaultStart
	mayRun := !hasRun || !t.run.Options.AtMostOnce() && t.hasAttemptsLeft()
	if !mayRun || extra.roomRepeats >= maxRoomRepeats {
		return false
	}

	remedy := "it has emptied its caches, and the task runs again"
	if !roomWasMade {
		if hasOther := a.avoidFullWorker(); !hasOther {
			return false
		}
		remedy = "the task runs again on another worker"
	}

	extra.roomRepeats++
	if !hasRun {
		t.uncountStart()
	}

	name := a.worker().Info.Name
	m.cfg.log().Info("tasks: attempt failed on a full disk, and is repeated", "task", t.ID, "attempt", a.number, "worker", name)
	text := "the disk of " + name + " was full; " + remedy
	t.run.noticeLocked(text, text)

	eachFile(o.Outputs, m.cfg.Contents.Release)
	a.addPast(o)
	a.close()
	m.recorder.closedLocked(t, a.number)
	t.requeue()
	return true
}

// couldNotStoreResult reports whether a program has run, and its worker had no room for the result.
func couldNotStoreResult(o *tasks.Outcome) bool {
	mayRepeat := o.Fault != tasks.FaultStart && o.Fault != tasks.FaultFinal
	return mayRepeat && o.Code == tasks.Internal && o.Cause.Is(tasks.CauseDiskFull)
}

// avoidFullWorker keeps the task away from the worker of a. It reports whether another worker may run it.
func (a *attempt) avoidFullWorker() bool {
	t := a.t
	if t.Bound != nil {
		return false
	}

	t.allocExtra().failedAt = time.Now()
	t.Avoid(a.worker().ID, schedule.Unable)
	return t.run.m.sched.HasWorker(&t.Task, schedule.Unable, nil)
}
