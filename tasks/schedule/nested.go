package schedule

import "github.com/scagent/scagent/tasks"

// A function that is waiting for a call lends its slots to calls with a greater tasks.Task.Depth.
// Only the worker knows which functions are waiting. The scheduler therefore ignores tasks of a
// lower depth when it checks for free slots, and the worker queues the call if it has no slot to
// lend.

// taken is the slot usage of some tasks. slots counts individual slots, and whole counts the tasks
// that take all of a worker's slots.
type taken struct{ slots, whole int }

// isNested reports whether c's tasks were called by running functions, which are waiting for them.
func (c *Class) isNested() bool { return c.key.depth > 0 }

// hasCallerOf reports whether the function that waits for a task of c runs on w. That function must be able to finish, so w
// accepts the task even while it drains or is unavailable.
func (w *Worker) hasCallerOf(c *Class) bool { return w.IsLocal && c.isNested() }

// useNested adds n tasks of c to w's slot usage at their depth. n is negative when tasks leave.
func (w *Worker) useNested(c *Class, n int) {
	now := w.nested[c.key.depth]
	if c.key.slots == tasks.AllSlots {
		now.whole += n
	} else {
		now.slots += n * c.slotsOn(w)
	}

	switch {
	case now == taken{}:
		delete(w.nested, c.key.depth)
	case w.nested == nil:
		w.nested = map[int]taken{c.key.depth: now}
	default:
		w.nested[c.key.depth] = now
	}
}

// slotsFromDepth returns the slots of the tasks of w that have at least this depth.
func (w *Worker) slotsFromDepth(least int) (slots int) {
	for depth, n := range w.nested {
		if depth >= least {
			slots += n.slots + n.whole*w.Info.Slots
		}
	}
	return slots
}

// startRank rates how likely w is to start a nested task of c at once. Higher is better. The local
// worker beats other busy ones, because the waiting function runs there.
func (c *Class) startRank(w *Worker) int {
	switch {
	case !c.isNested(), w.hasFreeSlots(c) && w.Info.Available && !w.Draining:
		return 2
	case w.IsLocal:
		return 1
	}
	return 0
}
