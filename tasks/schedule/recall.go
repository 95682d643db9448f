package schedule

import (
	"math"
	"slices"
	"time"
)

// This file recalls tasks that wait for room at one worker while another worker could start them:
//
//   - A worker with room gets tasks that wait at other workers, behind tasks of this master or of others.
//   - If no task has started on a worker for a while, the tasks that wait there get the next free slots of other
//     workers. Otherwise tasks that were queued later would get these slots.

const (
	// stalledAfter is how long a task waits at a worker before the worker counts as stalled.
	stalledAfter = 500 * time.Millisecond
	// stalledPause is how long a worker gets no tasks after those that waited there were recalled.
	stalledPause = time.Second
)

// SetLoad updates how many slots the tasks of all masters use or wait for at w.
func (s *Scheduler) SetLoad(w *Worker, slots int) {
	w.others = max(0, slots-w.usedSlots())
	s.roomChanged(w)
}

// Report handles a load report from w. As a result, w may get more tasks, or tasks that are waiting
// there behind other masters' tasks may be recalled.
func (s *Scheduler) Report(w *Worker, slots int, now time.Time) {
	s.SetLoad(w, slots)

	// The answer to a recall may have been lost with a link, so wake the workers that wait for it.
	// The answer may also still be on its way, so keep recalledFor.
	s.wakeRecallers(w)

	// The worker is stalled if the same task still waits first in line.
	t := w.tasks.first
	for t != nil && !t.waits() {
		t = t.next
	}
	switch {
	case t == nil || t != w.waits:
		delete(s.stalled, w)
		w.waits = t
		w.waitsSince = now
	case now.Sub(w.waitsSince) >= stalledAfter:
		s.stalled[w] = t
	}

	s.Wake(w)
	if !w.crowded || w.others == 0 {
		return
	}

	s.wakeTakers(t)
}

// wakeTakers wakes the workers that have free slots and match one of the waiting tasks in a
// worker's list, starting at first. It wakes no others, because every worker's report triggers this
// once a second.
func (s *Scheduler) wakeTakers(first *Task) {
	var classes []*Class
	for t := first; t != nil; t = t.next {
		if t.waits() && !slices.Contains(classes, t.Class) {
			classes = append(classes, t.Class)
		}
	}
	if len(classes) == 0 {
		return
	}

	for _, o := range s.workers {
		hasRoom := o != nil && o.usedSlots()+o.others < o.Info.Slots
		if hasRoom && slices.ContainsFunc(classes, func(c *Class) bool { return c.fits[o.index].now }) {
			s.Wake(o)
		}
	}
}

// Unlinked is called when the connection to w has ended. Any recalls sent to w will then go
// unanswered.
func (s *Scheduler) Unlinked(w *Worker) {
	w.Linked = false
	w.Holders = nil
	w.Reservations = nil
	w.Unavailable = false // without a link, w cannot report the end of that state
	s.withdrawAll(w)
	s.SetLoad(w, w.Info.Busy)
	delete(s.stalled, w)
	s.Returned(w)
}

// Returned is called after the worker from has answered a recall. Some of the recalled tasks may
// have started instead, so the workers that were to get them must look for other tasks.
func (s *Scheduler) Returned(from *Worker) {
	s.wakeRecallers(from)
	from.recalledFor = nil
}

// wakeRecallers wakes the workers that are waiting for tasks recalled from the worker from, so that
// they look for tasks again.
func (s *Scheduler) wakeRecallers(from *Worker) {
	for _, w := range from.recalledFor {
		w.awaitsRecall = false
		s.Wake(w)
	}
}

// recallFor recalls tasks that w could start at once.
func (s *Scheduler) recallFor(w *Worker) {
	free := w.Info.Slots - w.usedSlots() - w.others
	if free <= 0 || len(s.crowded) == 0 || w.awaitsRecall {
		return
	}
	if !s.isOpen(w) || s.savedFor(w) != nil {
		return
	}

	for from := range s.crowded {
		if free <= 0 {
			return
		}
		_, taken := s.recallFrom(from, w, free)
		free -= taken
	}
}

// recallOlder is called when w is about to get t. It recalls tasks that are stuck at stalled
// workers and should run before t.
func (s *Scheduler) recallOlder(w *Worker, t *Task) {
	for from, first := range s.stalled {
		if !first.before(t, w) {
			continue
		}

		recalled, _ := s.recallFrom(from, w, math.MaxInt)
		if len(recalled) == 0 {
			continue
		}

		// The recalled tasks must not return to the same worker.
		delete(s.stalled, from)
		if replaced := s.replaceRecalled(from, recalled, t); !replaced {
			from.PausedUntil = s.now.Add(stalledPause)
			s.act(Action{Kind: Wait, Worker: from, For: stalledPause})
		}
	}
}

// replaceRecalled sends w a later task in place of each recalled one, if other masters also use w.
// An owner with no task waiting there would lose w's next free slot. It reports whether it replaced
// them all. It doesn't use the task except, which is going to another worker.
func (s *Scheduler) replaceRecalled(w *Worker, recalled []*Task, except *Task) bool {
	if w.others == 0 {
		return false
	}

	w.savesFor = nil // the replacements need no room
	for _, old := range recalled {
		t := old.Class.queue.first()
		if t == except {
			t = t.next
		}
		if t == nil || !t.Class.mayWaitAtWorker() || !s.mayRun(t, w) {
			return false
		}
		s.assign(t, w)
	}
	return true
}

// recallFrom recalls tasks that are waiting at the worker from and that w could run, newest first,
// up to a total of free slots. It returns those tasks and the slots that they take.
//
// A task is recalled at most once a second. Otherwise workers that become free in turn could pass
// it back and forth.
func (s *Scheduler) recallFrom(from, w *Worker, free int) (ts []*Task, taken int) {
	if free <= 0 || from == w || !from.Linked {
		return nil, 0
	}

	now := uint16(s.now.Unix())
	for t := from.tasks.last; t != nil && taken < free; t = t.prev {
		movable := t.waits() && t.recalledAt != now
		if !movable || t.Class.slotsOn(w) > free-taken {
			continue
		}

		if s.mayRun(t, w) && w.hasRoom(t.Class) {
			t.recalledAt = now
			ts = append(ts, t)
			taken += max(1, t.Class.slotsOn(w))
		}
	}

	if taken > 0 {
		s.recall(from, ts)
		w.awaitsRecall = true
		if !slices.Contains(from.recalledFor, w) {
			from.recalledFor = append(from.recalledFor, w)
		}
	}
	return ts, taken
}

// recall asks a worker to return tasks that wait there.
func (s *Scheduler) recall(from *Worker, ts []*Task) {
	if len(ts) > 0 && from.Linked {
		s.act(Action{Kind: Recall, Worker: from, Tasks: ts})
	}
}
