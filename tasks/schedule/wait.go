package schedule

import (
	"cmp"

	"github.com/scagent/scagent/tasks"
)

// Wait returns why t, a task that isn't bound to one worker, is still queued. Tasks of a class
// usually have the same reason, so it is cached in known, unless known is nil.
func (s *Scheduler) Wait(t *Task, known map[*Class]*tasks.Wait) *tasks.Wait {
	return perClass(s, t, known, s.wait)
}

// perClass returns explain(t), and caches it in known unless t differs from the other tasks of its class.
func perClass[T any](s *Scheduler, t *Task, known map[*Class]T, explain func(*Task) T) T {
	if known == nil || s.differs(t) {
		return explain(t)
	}

	why, ok := known[t.Class]
	if !ok {
		why = explain(t)
		known[t.Class] = why
	}
	return why
}

func (s *Scheduler) wait(t *Task) *tasks.Wait {
	c := t.Class
	n, avoided := 0, 0 // matching workers that t can use, and those that it avoids
	hasSibling := false
	var shortage *tasks.Wait

	for _, w := range s.workers {
		switch {
		case w == nil || !c.fits[w.index].idle || s.leavesToOthers(t, w):
		case t.Elsewhere(w.ID):
			hasSibling = true
		case s.Avoids(t, w) || s.limitOf(t).limits(w):
			avoided++
		default:
			n++
			if shortage == nil {
				shortage = cmp.Or(w.spaceWait(t), c.shortageOn(w))
			}
		}
	}

	setupFailed := c.HasEnvironment() && s.barsOf(t) != nil
	switch {
	case n+avoided == 0 && hasSibling:
		return &tasks.Wait{Code: tasks.WaitSpread}
	case n+avoided == 0:
		return &tasks.Wait{Code: tasks.WaitNoMatch, Detail: s.Explain(c)}
	case n == 0:
		return &tasks.Wait{Code: tasks.WaitAvoided, Avoided: avoided, SetupFailed: setupFailed}
	}

	wait := cmp.Or(shortage, c.waitForSlots())
	wait.Matching = n
	wait.Avoided = avoided
	wait.SetupFailed = setupFailed
	if wait.Resource == nil {
		wait.Holders = s.SlotHolders(t)
	}
	return wait
}

// BoundWait returns the reason why the only worker that may run t has no room for it.
func (s *Scheduler) BoundWait(t *Task) *tasks.Wait {
	wait := cmp.Or(t.Bound.spaceWait(t), t.Class.shortageOn(t.Bound), t.Class.waitForSlots())
	wait.Worker = t.Bound.Info.Name
	wait.Bound = true
	if wait.Resource == nil {
		wait.Holders = s.SlotHolders(t)
	}
	return wait
}

// QueueWait returns the reason why t, which is in the queue of w, hasn't started there. w differs from
// t.Worker if t is also waiting for a further attempt.
func (s *Scheduler) QueueWait(t *Task, w *Worker) *tasks.Wait {
	c := t.Class
	wait := &tasks.Wait{Code: tasks.WaitWorkerQueue, Worker: w.Info.Name, Need: c.key.need}

	if name := w.Info.Resources.Lacks(c.resources, w.Reservations.Total()); name != "" {
		wait.Resource = w.Reservations.Use(name, w.Info.Resources)
		return wait
	}

	// A task with resources can also wait beside free slots, behind an earlier one that needs them.
	busy := 0
	for _, h := range w.Holders {
		busy += h.Slots
	}
	if c.key.need == "" || busy+c.slotsOn(w) > w.Info.Slots {
		wait.Holders = s.SlotHolders(t)
	}
	return wait
}

// waitForSlots returns the reason to report for a task of c that is waiting only for free slots.
func (c *Class) waitForSlots() *tasks.Wait {
	wait := &tasks.Wait{Code: tasks.WaitSlots, AllSlots: c.key.slots == tasks.AllSlots}
	if c.key.slots > 1 {
		wait.Slots = c.key.slots
	}
	return wait
}
