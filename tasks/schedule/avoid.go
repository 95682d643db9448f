package schedule

import (
	"maps"
	"slices"
)

// Aversion says why a task should avoid a worker. A higher value is a stronger reason.
type Aversion uint8

const (
	Failed  Aversion = iota + 1 // it ran there and failed; it may return if it has failed everywhere
	Unable                      // the worker could not start it; it may return if no other worker matches
	Refused                     // the worker will never accept it
)

// Avoid notes why t should not go to a worker.
func (t *Task) Avoid(worker string, why Aversion) {
	if t.avoided == nil {
		t.avoided = map[string]Aversion{}
	}
	t.avoided[worker] = max(t.avoided[worker], why)
}

// Avoided returns the ids of the workers that t avoids for a reason.
func (t *Task) Avoided(why Aversion) (ids []string) {
	for id, a := range t.avoided {
		if a == why {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// Forgive lets t return to the workers that it avoids for why, or for a lesser reason.
func (s *Scheduler) Forgive(t *Task, why Aversion) {
	maps.DeleteFunc(t.avoided, func(_ string, a Aversion) bool { return a <= why })
	if t.Queued() {
		s.wakeClass(t.Class)
	}
}

// restricted reports whether t must avoid some of the workers that match its class.
func (s *Scheduler) restricted(t *Task) bool {
	return s.differs(t) || s.isRunRestricted(t) || t.Class.key.keepsToMounts
}

func (s *Scheduler) isRunRestricted(t *Task) bool {
	return s.barsOf(t) != nil || s.mayAvoidWindows(t) || s.hasRunAside(t)
}

// differs reports whether t has restrictions that other tasks of its class may not share. If so,
// tasks behind t may overtake it on the workers that t can't use.
func (s *Scheduler) differs(t *Task) bool {
	if s.isRunRestricted(t) && t.Class.key.group.IsZero() {
		return true
	}
	hasOwnLimits := len(t.avoided)+len(s.lacking(t)) > 0 || s.copiesOf(t) != nil || len(s.shortOfSpace) > 0 && s.awaitsSpaceAnywhere(t)
	return hasOwnLimits || s.isSuspended(t) || t.Group.Apart != nil || s.limitOf(t) != nil
}

// Avoids reports whether t must not go to w now.
func (s *Scheduler) Avoids(t *Task, w *Worker) bool {
	if !s.restricted(t) {
		return false
	}

	a := s.aversion(t, w)
	switch {
	case t.Elsewhere(w.ID), s.hasCopyOn(t, w), a == Refused, s.isBarred(t, w):
		return true
	case a > 0 && s.HasWorker(t, a, nil):
		return true
	}

	b := s.limitOf(t)
	mustPause := b.limits(w) && !b.allows(w, s.now)
	return mustPause && s.HasWorker(t, Failed, nil)
}

// leavesToOthers reports whether t would rather wait for a busy worker than run on w, where it is
// likely to go wrong.
func (s *Scheduler) leavesToOthers(t *Task, w *Worker) bool {
	return s.leavesToUnix(t, w) || s.leavesToMounts(t, w)
}

// hasOther reports whether a worker that suits t matches it, and may accept it once it has free slots.
func (s *Scheduler) hasOther(t *Task, suits func(*Worker) bool) bool {
	return slices.ContainsFunc(s.workers, func(o *Worker) bool {
		if o == nil || !t.Class.fits[o.index].idle || !suits(o) {
			return false
		}
		return t.avoided[o.ID] != Refused && !t.Elsewhere(o.ID)
	})
}

// Elsewhere reports whether t must not go to a worker because another task of its group is there.
func (t *Task) Elsewhere(worker string) bool {
	o := t.Group.Apart[worker]
	return o != nil && o != t
}

// HasWorker reports whether some worker other than not could run t, either now or once it has free
// slots. It ignores barred workers, and workers that t avoids for the reason why or a stronger one.
//
// If why is Failed, it also ignores suspected workers and workers that the circuit breaker limits.
// For a stronger why they do count, because they are still better than a worker that can't start
// the task.
func (s *Scheduler) HasWorker(t *Task, why Aversion, not *Worker) bool {
	c := t.Class
	if !s.restricted(t) && (not == nil || !c.fits[not.index].idle) {
		return c.matching > 0
	}

	b := s.limitOf(t)
	bs := s.barsOf(t)
	left := c.matching
	for _, w := range s.workers {
		if left == 0 {
			return false
		}
		if w == nil || !c.fits[w.index].idle {
			continue
		}
		left--

		bar, suspected := bs.on(w)
		isExcluded := w == not || t.Elsewhere(w.ID) || s.hasCopyOn(t, w)
		if isExcluded || bar.strict {
			continue
		}

		a := s.aversion(t, w)
		avoided := a != 0 && a >= why
		limited := why == Failed && (suspected || b.limits(w))
		if !avoided && !limited {
			return true
		}
	}
	return false
}
