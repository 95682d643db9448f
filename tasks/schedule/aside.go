package schedule

// A worker can set an attempt aside until the path of its project is free, or until its disk has space.
// The attempt then takes no slot. The worker gets no more tasks of that run if they would probably
// wait too: after one attempt waits for the path, or maxAsideForSpace attempts wait for space.

// maxAsideForSpace is above 1 so that one oversized input doesn't hold up the rest of its list.
const maxAsideForSpace = 4

// asideKey identifies the attempts of a run that wait on a worker for the same reason.
type asideKey struct {
	group  *Group
	worker *Worker
	place  place
}

// SetAside records whether t's worker has set the attempt aside, without a slot, until the path of
// its project is free. Passing false also undoes SetAsideForSpace.
func (s *Scheduler) SetAside(t *Task, is bool) {
	switch {
	case is:
		s.setAside(t, asideForPath)
	case t.isAside():
		s.setAside(t, elsewhere)
	}
}

// SetAsideForSpace records that the worker of t has set its attempt aside until its disk has space.
func (s *Scheduler) SetAsideForSpace(t *Task) { s.setAside(t, asideForSpace) }

func (s *Scheduler) setAside(t *Task, to place) {
	if t.place == to || t.Step == Ending {
		return
	}

	w := t.Worker
	if t.isAside() {
		s.use(w, t, 1)
		countDown(s.aside, asideKey{t.Group, w, t.place})
		countDown(s.groupsAside, t.Group)
	}

	t.place = to
	if t.isAside() {
		s.use(w, t, -1)
		s.aside[asideKey{t.Group, w, t.place}]++
		s.groupsAside[t.Group]++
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

// hasRunAsideOn reports whether w has set so many attempts of t's run aside that it gets no more.
func (s *Scheduler) hasRunAsideOn(t *Task, w *Worker) bool {
	if len(s.aside) == 0 {
		return false
	}
	return s.aside[asideKey{t.Group, w, asideForPath}] > 0 || s.aside[asideKey{t.Group, w, asideForSpace}] >= maxAsideForSpace
}
