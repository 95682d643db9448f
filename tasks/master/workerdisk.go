package master

import "github.com/scagent/scagent/tasks"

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

// repeatWithRoom queues the task of a again if a has failed on a full disk, and its worker has made room since. It
// reports whether it did. That is not a retry. It counts as an attempt only if the program has run.
func (a *attempt) repeatWithRoom(o *tasks.Outcome) bool {
	t := a.t
	m := t.run.m
	if !o.Cause.Is(tasks.CauseRoomMade) || o.Code == tasks.OK || t.Stop != 0 {
		return false
	}

	extra := t.allocExtra()
	hasRun := o.Fault != tasks.FaultStart
	mayRun := !hasRun || !t.run.Options.AtMostOnce() && t.hasAttemptsLeft()
	if !mayRun || extra.roomRepeats >= maxRoomRepeats {
		return false
	}

	extra.roomRepeats++
	if !hasRun {
		t.uncountStart()
	}

	name := a.worker().Info.Name
	m.cfg.log().Info("tasks: attempt failed on a full disk, and is repeated", "task", t.ID, "attempt", a.number, "worker", name)
	text := "the disk of " + name + " was full; it has emptied its caches, and the task runs again"
	t.run.noticeLocked(text, text)

	eachFile(o.Outputs, m.cfg.Contents.Release)
	a.addPast(o)
	a.close()
	m.recorder.closedLocked(t, a.number)
	t.requeue()
	return true
}
