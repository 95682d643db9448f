package schedule

import "github.com/scagent/scagent/tasks/store/release"

// A worker older than release 6 resumes from a checkpoint's state, but drops the results saved with
// it. A task with a checkpoint therefore goes to a newer worker if one is free. Once the task has
// saved results, it waits for a newer worker, unless none matches.

// carrierRank rates how well w's release preserves the results saved in a checkpoint, for a task of
// c. Higher is better. It is 0 if w has no free slots.
func (c *Class) carrierRank(w *Worker) int {
	switch {
	case !c.key.checkpoint || !w.hasFreeSlots(c):
		return 0
	case w.Release().Has(release.NamedResults):
		return 2
	case w.Release().Has(release.CarriedResults):
		return 1
	}
	return 0
}

func (s *Scheduler) hasEarlierResults(t *Task) bool {
	return t.Class.key.checkpoint && s.HasEarlierResults != nil && s.HasEarlierResults(t)
}

// wouldDropResults reports whether an attempt on w would lack the earlier results of t.
func (s *Scheduler) wouldDropResults(t *Task, w *Worker) bool {
	return s.hasEarlierResults(t) && !w.Release().Has(release.CarriedResults)
}
