package schedule

// A worker can set an attempt aside until the path of its project is free. The attempt then takes no
// slot, and the worker gets no more tasks of that run, because they would wait too.

// asideKey identifies the attempts of a run that wait on a worker.
type asideKey struct {
	group  *Group
	worker *Worker
}

// SetAside records whether t's worker has set the attempt aside, without a slot, until the path of
// its project is free.
func (s *Scheduler) SetAside(t *Task, is bool) {
	if t.isAside() == is || t.Step == Ending {
		return
	}

	w := t.Worker
	if is {
		t.place = asideForPath
		s.use(w, t, -1)
		s.aside[asideKey{t.Group, w}]++
		s.groupsAside[t.Group]++
	} else {
		s.use(w, t, 1)
		t.place = elsewhere
		countDown(s.aside, asideKey{t.Group, w})
		countDown(s.groupsAside, t.Group)
	}
	s.Wake(w)
}

func countDown[K comparable](counts map[K]int, key K) {
	counts[key]--
	if counts[key] == 0 {
		delete(counts, key)
	}
}

// hasRunAside reports whether any worker has set an attempt of t's run aside.
func (s *Scheduler) hasRunAside(t *Task) bool {
	return len(s.groupsAside) > 0 && s.groupsAside[t.Group] > 0
}

// hasRunAsideOn reports whether w has set an attempt of t's run aside.
func (s *Scheduler) hasRunAsideOn(t *Task, w *Worker) bool {
	return len(s.aside) > 0 && s.aside[asideKey{t.Group, w}] > 0
}
