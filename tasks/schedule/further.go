package schedule

import "slices"

// A task may have several attempts at once. Each older attempt is represented by a detached copy of
// the Task, which occupies its slots on the worker. The Task itself can then be queued again, but
// isn't assigned to a worker that has one of its copies.

// Detach transfers t's current attempt to a copy of t and returns the copy, so that t can start
// another attempt. Call Release on the copy when its attempt ends.
func (s *Scheduler) Detach(t *Task) *Task {
	s.withdraw(t)

	w := t.Worker
	detached := new(Task)
	*detached = *t
	detached.avoided = nil

	w.tasks.insert(detached, t)
	w.tasks.remove(t)
	w.forgetInputsOf(t)
	if w.waits == t {
		w.waits = nil
	}
	if t.Group.Apart[w.ID] == t {
		t.Group.Apart[w.ID] = detached
	}

	t.Worker = nil
	t.place = elsewhere // the copy has that state
	s.Advance(t, NoAttempt)
	s.detached[t.ID] = append(s.detached[t.ID], detached)
	return detached
}

// forgetDetached removes t from the list of detached copies, if it is one. It is called when t
// leaves its worker.
func (s *Scheduler) forgetDetached(t *Task) {
	copies := s.copiesOf(t)
	i := slices.Index(copies, t)
	if i < 0 {
		return
	}

	s.wakeClass(t.Class) // the task may now go to that worker
	if len(copies) == 1 {
		delete(s.detached, t.ID)
	} else {
		s.detached[t.ID] = slices.Delete(copies, i, i+1)
	}
}

// copiesOf returns the detached copies of t.
func (s *Scheduler) copiesOf(t *Task) []*Task {
	if len(s.detached) == 0 {
		return nil
	}
	return s.detached[t.ID]
}

// hasCopyOn reports whether an older attempt of t is on w.
func (s *Scheduler) hasCopyOn(t *Task, w *Worker) bool {
	return slices.ContainsFunc(s.copiesOf(t), func(c *Task) bool { return c.Worker == w })
}

// HasOtherWorker reports whether a worker without an attempt of t may run it, now or when it has room.
func (s *Scheduler) HasOtherWorker(t *Task) bool {
	if t.Step <= Recording {
		return s.HasWorker(t, Refused, nil)
	}
	return s.HasWorker(t, Refused, t.Worker)
}

// AssignIdle assigns t, which has no worker, to a usable worker that can start it at once. It
// reports whether it found one. This takes nothing from queued tasks, because they have already
// been offered these slots.
func (s *Scheduler) AssignIdle(t *Task, usable func(*Worker) bool) bool {
	c := t.Class
	var best *Worker
	for _, w := range s.workers {
		if w == nil || !w.hasIdleSlots(c) || !usable(w) {
			continue
		}
		if s.mayRun(t, w) {
			best = c.better(w, best)
		}
	}
	if best == nil {
		return false
	}

	if t.Queued() {
		s.dequeue(t)
	}
	s.Take(t, best)
	s.act(Action{Kind: Assign, Task: t, Worker: best})
	return true
}

// hasIdleSlots reports whether w could start a task of c at once.
func (w *Worker) hasIdleSlots(c *Class) bool {
	return w.hasRoom(c) && w.usedSlots()+w.others+c.slotsOn(w) <= w.Info.Slots
}
