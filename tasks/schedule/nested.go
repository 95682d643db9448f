package schedule

import "github.com/scagent/scagent/tasks"

// A function that waits for a call lends its slots to deeper calls, see tasks.Task.Depth. Only the worker knows which functions wait.
// So the tasks of a lower depth do not count against the room for such a call, and the worker queues it if it has no slot to lend.

// taken counts the slots that some tasks take, and the tasks that take all.
type taken struct{ slots, whole int }

// isNested reports whether functions wait for the tasks of c.
func (c *Class) isNested() bool { return c.key.depth > 0 }

// hasCallerOf reports whether the function that waits for a task of c runs on w. That function must be able to finish, so w
// accepts the task even while it drains or is unavailable.
func (w *Worker) hasCallerOf(c *Class) bool { return w.IsLocal && c.isNested() }

// useNested counts n tasks of c, which may be negative.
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

// startRank is higher for a worker that is more likely to start a nested task at once. The function that waits runs on the local one.
func (c *Class) startRank(w *Worker) int {
	switch {
	case !c.isNested(), w.hasFreeSlots(c) && w.Info.Available && !w.Draining:
		return 2
	case w.IsLocal:
		return 1
	}
	return 0
}
