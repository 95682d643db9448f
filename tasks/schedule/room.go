package schedule

import (
	"time"

	"github.com/scagent/scagent/tasks"
)

const (
	// maxAhead limits how many tasks of a class are sent ahead to wait at workers, across all
	// workers. Each worker may get one more than its share.
	maxAhead = 4096
	// leastRun is the minimum time for which a task occupies a slot, even if it does nothing.
	// Assuming less would send more tasks ahead, which would only fill the worker's memory.
	leastRun = 2 * time.Microsecond
	// maxSpecBytes limits the total size of the encoded tasks on one worker, because a link closes
	// when 64 MiB are pending.
	maxSpecBytes = 16 << 20
	// maxAheadBytes limits the total size of the encoded tasks that are sent ahead to one worker.
	// Encoded tasks include small files, and on a slow link they would delay cancellations and
	// calls.
	maxAheadBytes = 1 << 20
)

// hasRoom reports whether w can be sent one more task of c, either to start at once or to wait
// there.
func (w *Worker) hasRoom(c *Class) bool {
	switch {
	case w.tasks.bytes > maxSpecBytes, w.hasBacklog(c):
		return false
	case c.resources != nil && w.missingResource(c) != "":
		return false
	case c.key.slots == tasks.NoSlot:
		return true
	}

	slots := c.slotsOn(w)
	room := w.Info.Slots + slots*max(w.ahead(c), w.standby(c))
	if c.isNested() {
		return w.slotsFromDepth(c.key.depth)+slots <= room
	}
	return w.whole == 0 && w.slotsBefore(c)+slots <= room
}

// hasFreeSlots reports whether the tasks of all masters leave enough slots of w for a task of c.
func (w *Worker) hasFreeSlots(c *Class) bool {
	return w.usedSlots()+w.others+c.slotsOn(w) <= w.Info.Slots
}

// ahead returns how many tasks of c may be sent to w beyond its slots, to wait there. This is about
// as many as end during two round trips, so that w doesn't idle waiting for the next. It is 0 for
// long tasks, which another worker might start sooner, and for at-most-once tasks, which each wait
// for a grant anyway.
func (w *Worker) ahead(c *Class) int {
	if c.typicalRun == 0 || !w.Linked {
		return 0
	}

	if !c.mayWaitAtWorker() {
		return 0
	}

	trip := w.RTT + 500*time.Microsecond
	slots := int64(w.Info.Slots)
	n := slots * int64(2*trip) / int64(max(c.typicalRun, leastRun))
	isLong := n < slots/8+1 && c.typicalRun > 20*trip
	if isLong {
		return 0
	}

	if w.tasks.bytes > maxAheadBytes {
		meanBytes := w.tasks.bytes / w.tasks.n
		n = min(n, int64(maxAheadBytes/max(1, meanBytes)))
	}

	// A worker gets no more than its share of the tasks. Otherwise some would have to be recalled for workers that
	// run out of tasks.
	share := min(c.tasks, maxAhead) / max(1, c.matching)
	return int(min(n, 1+int64(share)))
}

// mayWaitAtWorker reports whether tasks of c may be sent to a worker before it has free slots for
// them. At-most-once tasks and tasks with -need or -slots all may not.
//
// This affects fairness, because a worker shares its slots only among the owners of tasks that are
// waiting there. On one master, the owners of tasks that may not wait get a single share between
// them. If only one task fits on the worker, the masters alternate, however long their tasks run.
func (c *Class) mayWaitAtWorker() bool {
	needsOnlySlots := c.key.need == "" && c.key.slots >= 0
	return needsOnlySlots && !c.key.once
}

// usedSlots returns how many slots the tasks of w take.
func (w *Worker) usedSlots() int { return w.slots + w.whole*w.Info.Slots }

// free returns how many slots of w are free, as far as the master knows.
func (w *Worker) free() int { return max(0, w.Info.Slots-max(w.usedSlots(), w.Info.Busy)) }

// load returns the load of w per slot. Other work on its host counts like tasks that use as many CPUs.
func (w *Worker) load() float64 {
	return float64(w.usedSlots()+w.others)/float64(max(1, w.Info.Slots)) + w.Info.Others
}

// use marks the slots and resources for n tasks like t as used on w, or frees them if n is
// negative.
func (s *Scheduler) use(w *Worker, t *Task, n int) {
	if c := t.Class; c.key.slots == tasks.AllSlots {
		w.whole += n
	} else {
		w.slots += n * c.slotsOn(w)
	}
	t.occupy(w, n)
	if t.Class.isNested() {
		w.useNested(t.Class, n)
	}
	if t.Class.resources != nil {
		w.resources.Add(t.Class.resources, n)
	}
	s.roomChanged(w)
}

// roomChanged updates the scheduler's state after w's used slots have changed, through this
// master's tasks or another's.
func (s *Scheduler) roomChanged(w *Worker) {
	wasCrowded := w.crowded
	w.crowded = w.usedSlots() > 0 && w.usedSlots()+w.others > w.Info.Slots
	switch {
	case w.crowded && !wasCrowded:
		s.crowded[w] = struct{}{}
	case !w.crowded && wasCrowded:
		delete(s.crowded, w)
	}

	if !s.usesFree {
		return
	}
	for _, c := range s.classes {
		if c.usesFree {
			s.refit(c, w)
		}
	}
}
