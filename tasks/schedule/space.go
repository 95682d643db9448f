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
// Here, a task that doesn't fit holds nobody back. If space must be saved for it, the worker does that
// by handing other tasks back too, because only the worker sees the tasks of all masters.

// maxHandedBack is how many tasks of a run may wait for a worker's disk before the worker gets no
// more of them. It is above 1 so that one oversized input doesn't hold up the rest of its list.
const maxHandedBack = 4

// spaceWaits lists the tasks that a worker has handed back.
type spaceWaits struct {
	tasks   []*Task // the longest wait first; those that have left their queue are dropped at their turn
	due     int     // how many at the end of tasks are still to be offered in this round
	offered *Task   // the task of this round whose answer is awaited, or nil

	behind map[*Task]tasks.ID // for each of tasks, the run that the worker says is in its way, or zero
}

// HandedBack records that the worker of a seat has no disk space for the task t, which is the seat
// itself unless that is a copy made by Detach. behind may be zero. Call it before Release.
func (s *Scheduler) HandedBack(t, seat *Task, behind tasks.ID) {
	waits := &seat.Worker.space
	if waits.behind == nil {
		waits.behind = map[*Task]tasks.ID{}
	}
	waits.behind[t] = behind

	if !slices.Contains(waits.tasks, t) {
		waits.tasks = slices.Insert(waits.tasks, len(waits.tasks)-waits.due, t)
	}
	s.shortOfSpace[seat.Worker] = struct{}{}
	s.handedBack = seat
}

// OfferSpace begins a round in which w is offered the tasks that it has handed back, unless one is
// under way. It reports whether there are any.
func (s *Scheduler) OfferSpace(w *Worker) bool {
	if w.space.due == 0 {
		s.SpaceFreed(w)
	}
	return len(w.space.tasks) > 0
}

// SpaceFreed is like OfferSpace, but starts a round over, so that the longest wait ends first.
func (s *Scheduler) SpaceFreed(w *Worker) {
	if waits := &w.space; len(waits.tasks) > 0 {
		waits.due = len(waits.tasks)
		s.Wake(w)
	}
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

		switch {
		case !t.Queued():
			waits.tasks = slices.Delete(waits.tasks, i, i+1)
			delete(waits.behind, t)
		case s.mayRunWithSpace(t, w) && w.hasRoom(t.Class):
			waits.offered = t
			s.assign(t, w)
		}
	}

	if len(waits.tasks) == 0 {
		delete(s.shortOfSpace, w)
	}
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
	if waits.offered != nil {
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
	return &tasks.Wait{Code: tasks.WaitSpace, Worker: w.Info.Name, Job: w.space.behind[t]}
}
