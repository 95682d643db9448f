package schedule

import "github.com/scagent/scagent/tasks/store/release"

// A worker before release 6 continues from the state in a checkpoint, but not with its results. So a task with a checkpoint
// goes to a newer worker if one is free. Once it has results, it waits for such a worker, unless none matches.

// carrierRank says how well w carries the results of a task of c. It is 0 for a worker without free slots.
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
