package schedule

import (
	"slices"

	"github.com/scagent/scagent/tasks"
)

// Only a worker knows whether a task's files fit on its disk. If they don't, it hands the task back,
// and the task goes to another worker or waits in its queue. When space may have been freed, the
// worker is offered the tasks that it has handed back: one at a time, in the order in which they
// began to wait, and ahead of other tasks.
//
// A task that doesn't fit holds nobody back, unless the worker reports that only later tasks are in its
// way. The worker then gets no other tasks with inputs until enough of them have ended.

// maxHandedBack is how many tasks of a run may wait for a worker's disk before the worker gets no
// more of them. It is above 1 so that one oversized input doesn't hold up the rest of its list.
const maxHandedBack = 4

// spaceWaits lists the tasks that a worker has handed back.
type spaceWaits struct {
	tasks   []*Task // the longest wait first; those that have left their queue are dropped at their turn
	due     int     // how many at the end of tasks are still to be offered in this round
	offered *Task   // the task of this round whose answer is awaited, or nil
	saver   *Task   // the overtaken task for which freed space is being saved, or nil
}

// HandedBack records that the worker of a seat has no disk space for the task t, which is the seat
// itself unless that is a copy made by Detach. Call it before Release.
func (s *Scheduler) HandedBack(t, seat *Task, isOvertaken bool) {
	waits := &seat.Worker.space
	if isOvertaken && waits.saver == nil {
		waits.saver = t
	}
	if !slices.Contains(waits.tasks, t) {
		waits.tasks = slices.Insert(waits.tasks, len(waits.tasks)-waits.due, t)
	}
	s.shortOfSpace[seat.Worker] = struct{}{}
	s.handedBack = seat
}

// OfferSpace begins a round in which w is offered the tasks that it has handed back, unless one is
// under way. It reports whether there are any.
func (s *Scheduler) OfferSpace(w *Worker) bool {
	if waits := &w.space; waits.due == 0 && len(waits.tasks) > 0 {
		waits.due = len(waits.tasks)
		s.Wake(w)
	}
	return len(w.space.tasks) > 0
}

// noteAnswer lets the round of t's worker go on if it was waiting for t.
func (s *Scheduler) noteAnswer(t *Task) {
	if w := t.Worker; w != nil && w.space.offered == t {
		w.space.offered = nil
		s.Wake(w)
	}
}

// noteLeft is called when the attempt of t no longer uses its worker's disk.
func (s *Scheduler) noteLeft(t *Task) {
	s.noteAnswer(t)

	if w := t.Worker; t == s.handedBack {
		s.handedBack = nil
	} else if t.Step == Started {
		w.space.due = len(w.space.tasks)
	}
}

// continueRound offers w the next task that it has handed back and could take now.
func (s *Scheduler) continueRound(w *Worker) {
	waits := &w.space
	for waits.offered == nil && waits.due > 0 {
		i := len(waits.tasks) - waits.due
		t := waits.tasks[i]
		waits.due--

		if t == waits.saver { // its answer says whether to go on saving
			waits.saver = nil
		}

		switch {
		case !t.Queued():
			waits.tasks = slices.Delete(waits.tasks, i, i+1)
		case waits.savesFrom(t):
		case s.mayRunWithSpace(t, w) && w.hasRoom(t.Class):
			waits.offered = t
			s.assign(t, w)
		}
	}

	if len(waits.tasks) == 0 {
		delete(s.shortOfSpace, w)
	}
}

// savesFrom reports whether t must leave the space to the saver. The running tasks may be waiting for
// a nested call, or for a task without a slot.
func (waits *spaceWaits) savesFrom(t *Task) bool {
	if waits.saver == nil || !waits.saver.Queued() {
		return false
	}
	return t.Inputs != 0 && !t.Class.isNested() && t.Class.key.slots != tasks.NoSlot
}

// mayRunWithSpace reports whether w may run t, which it has handed back, if the disk has space.
func (s *Scheduler) mayRunWithSpace(t *Task, w *Worker) bool {
	if t.Bound != nil {
		return t.Bound == w && w.Admits(t.Class) && !w.Draining
	}
	return s.mayRunIfItFits(t, w)
}

// awaitsSpace reports whether t must stay away from w until w offers it space.
func (w *Worker) awaitsSpace(t *Task) bool {
	waits := &w.space
	if len(waits.tasks) == 0 {
		return false
	}
	if waits.offered != nil || waits.savesFrom(t) {
		return true
	}

	ofRun := 0
	for _, other := range waits.tasks {
		if other == t {
			return true
		}
		if other.Group == t.Group && other.Queued() {
			ofRun++
		}
	}
	return ofRun >= maxHandedBack
}

// awaitsSpaceAnywhere reports whether awaitsSpace holds for some worker.
func (s *Scheduler) awaitsSpaceAnywhere(t *Task) bool {
	for w := range s.shortOfSpace {
		if w.awaitsSpace(t) {
			return true
		}
	}
	return false
}

// spaceWait returns the reason to report if t waits for the disk of w, and otherwise nil.
func (w *Worker) spaceWait(t *Task) *tasks.Wait {
	if !w.awaitsSpace(t) {
		return nil
	}
	return &tasks.Wait{Code: tasks.WaitSpace, Worker: w.Info.Name}
}
