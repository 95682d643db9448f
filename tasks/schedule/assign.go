package schedule

import "github.com/scagent/scagent/tasks"

// Queue adds t to its queue. If again is true, t was queued before, and returns to the position
// that its age gives it.
func (s *Scheduler) Queue(t *Task, again bool) {
	g := t.Group
	q := t.queue()
	if !again && (q.n == 0 || t.Class.key.group.IsZero()) {
		g.setTurn(max(g.turn(), s.turn+1)) // go behind the groups that are already waiting
	}

	q.add(t, again)
	s.countQueued(t, 1)
	if t.Bound != nil {
		s.Wake(t.Bound)
	} else {
		s.wakeClass(t.Class)
	}
}

// Take records that t, which must not be queued, is on w. The master calls it to restore the
// attempts that it made before a restart.
func (s *Scheduler) Take(t *Task, w *Worker) {
	if w.claimant == t {
		w.claimant = nil
	}

	s.Advance(t, Assigned)
	t.Worker = w
	w.tasks.insert(t, w.tasks.last)
	s.use(w, t, 1)
	if !t.Elsewhere(w.ID) {
		s.SetApart(t, w.ID)
	}
}

// assign gives the queued task t to w.
func (s *Scheduler) assign(t *Task, w *Worker) {
	s.explainMounts(t)
	t.Class.hasUsedMounts = t.Class.hasUsedMounts || w.canMount()

	s.settleAnnouncement(t, w)
	s.attractSiblings(t, w)
	s.dequeue(t)
	s.turn = max(s.turn, t.Group.turn())
	t.Group.setTurn(s.turn + 1)
	s.takeTurn(t, w)
	s.noteCacheDirs(t, w)
	s.Take(t, w)
	s.act(Action{Kind: Assign, Task: t, Worker: w})

	// t may have taken a resource from the task for which w is saving, which then has no claim to slots.
	if w.savesFor != nil && w.savesFor != t && t.Class.resources != nil {
		s.Wake(w)
	}
}

// Replace gives the worker to which t was just assigned to the queued task other instead. It
// reports whether other may run there. If so, t is afterwards neither assigned nor queued.
func (s *Scheduler) Replace(t, other *Task) bool {
	w := t.Worker
	if !other.Queued() || other.Bound != nil && other.Bound != w {
		return false
	}

	s.use(w, t, -1)
	fits := s.mayRun(other, w) && w.hasRoom(other.Class)
	s.use(w, t, 1)

	if fits {
		s.Release(t)
		s.assign(other, w)
	}
	return fits
}

// Free frees the slots and resources of t's attempt, which has ended. The attempt stays on its
// worker until Release is called.
func (s *Scheduler) Free(t *Task) {
	s.noteLeft(t)
	s.SetAside(t, false)
	s.use(t.Worker, t, -1)
	s.Wake(t.Worker)
	s.Advance(t, Ending)
	t.Worker.ending++
}

// Suspend stops or resumes assigning g's queued tasks to workers. c is the class of one of those
// tasks.
func (s *Scheduler) Suspend(g *Group, c *Class, suspended bool) {
	if suspended {
		s.suspended[g] = struct{}{}
	} else {
		delete(s.suspended, g)
	}
	s.wakeClass(c)
}

func (s *Scheduler) isSuspended(t *Task) bool {
	if len(s.suspended) == 0 {
		return false
	}
	_, suspended := s.suspended[t.Group]
	return suspended
}

// dequeue removes t from its queue.
func (s *Scheduler) dequeue(t *Task) {
	t.queue().remove(t)
	s.countQueued(t, -1)

	if t.Class.saver != nil {
		s.wakeSavers(t)
	}
}

// wakeSavers wakes the workers that may have been reserving slots for t, which has left its queue.
// If any worker is still reserving slots for another task of the class, it becomes Class.saver, so
// that it is woken later.
func (s *Scheduler) wakeSavers(t *Task) {
	c := t.Class
	last := c.saver
	c.saver = nil

	for _, w := range s.workers {
		if w == nil {
			continue
		}

		if w == last || w.savesFor == t {
			s.Wake(w)
		}
		if w.savesForTaskOf(c) {
			c.saver = w
		}
	}
}

// savesForTaskOf reports whether w is reserving its free slots for a task in c's queue.
func (w *Worker) savesForTaskOf(c *Class) bool {
	t := w.savesFor
	return t != nil && t.Queued() && t.queue() == &c.queue
}

// Release removes t from its worker or its queue, and frees its slots.
func (s *Scheduler) Release(t *Task) {
	if t.Queued() {
		s.dequeue(t)
	}
	s.withdraw(t)
	s.Wake(t.Bound) // the worker may have been kept only for t

	w := t.Worker
	if w == nil {
		return
	}

	s.noteLeft(t)
	s.SetAside(t, false)
	if t.Step == Ending { // Free has already freed the slots
		w.ending--
	} else {
		s.use(w, t, -1)
	}
	w.tasks.remove(t)
	s.forgetDetached(t)
	w.forgetInputsOf(t)
	if w.waits == t {
		w.waits = nil
	}

	t.Worker = nil
	s.Advance(t, NoAttempt)
	if t.Group.Apart[w.ID] == t {
		t.Group.vacate(w)
	}
	s.Wake(w)
}

// vacate lets other tasks of g go to w, unless w still has another of them. A worker can have two,
// because a restart also restores attempts that the worker had given back.
func (g *Group) vacate(w *Worker) {
	delete(g.Apart, w.ID)

	for other := range w.Tasks() {
		if other.Group == g {
			g.Apart[w.ID] = other
			return
		}
	}
}

// SetApart records that t is on a worker or has run there. If the tasks of its group must run on
// different workers, the others then avoid that worker.
func (s *Scheduler) SetApart(t *Task, worker string) {
	g := t.Group
	if g.Apart == nil {
		return
	}
	g.Apart[worker] = t
	s.wakeClass(t.Class) // the others may now return to workers on which they failed
}

// isOpen reports whether w currently accepts tasks that aren't bound to it.
func (s *Scheduler) isOpen(w *Worker) bool { return w.Listed && !w.Draining && !s.paused(w) }

// isOpenFor reports whether w currently accepts tasks of c. Unlike isOpen, it lets a draining
// worker take the calls that its own functions are waiting for.
func (s *Scheduler) isOpenFor(w *Worker, c *Class) bool {
	return w.Listed && (!w.Draining || w.hasCallerOf(c)) && !s.paused(w)
}

func (s *Scheduler) paused(w *Worker) bool {
	return s.Only != "" && w.ID != s.Only || s.now.Before(w.PausedUntil)
}

// mayRun reports whether w may run t, without checking whether it has free slots and resources.
func (s *Scheduler) mayRun(t *Task, w *Worker) bool {
	return !w.awaitsSpace(t) && s.mayRunIfItFits(t, w)
}

// mayRunIfItFits is like mayRun, but ignores whether w has handed tasks back for lack of disk space.
func (s *Scheduler) mayRunIfItFits(t *Task, w *Worker) bool {
	if s.isSuspended(t) || s.hasRunAsideOn(t, w) || !s.isOpenFor(w, t.Class) {
		return false
	}
	if !t.Class.fits[w.index].now || s.Avoids(t, w) {
		return false
	}
	return s.mayPass(t, w)
}

// mayPass reports whether t may use w's free slots even if w is reserving them for another task.
func (s *Scheduler) mayPass(t *Task, w *Worker) bool {
	first := w.savesFor
	switch {
	case first == nil, first == t, w.hasBacklog(first.Class):
		return true
	case t.before(first, w) && !t.mustRespect(first, w):
		return true
	case s.special && !t.Class.delays(first, w):
		return true
	}
	return s.savedFor(w) == nil
}

// fill assigns tasks to w while it has room. If none are left, it recalls tasks that wait elsewhere.
func (s *Scheduler) fill(w *Worker) {
	switch {
	case w.index < 0: // it was removed meanwhile
		return
	case !w.Listed && !w.Linked && w.tasks.n+w.queue.n == 0:
		s.act(Action{Kind: Forget, Worker: w})
		return
	case s.paused(w):
		return
	}

	s.continueRound(w)

	w.roomByOwner = s.needsRoomByOwner(w)
	defer func() { w.roomByOwner = false }()

	saving := false
	for t := s.next(w, saving); t != nil; t = s.next(w, saving) {
		if w.hasRoom(t.Class) {
			if t.Class.key.lone && t.Bound == nil && s.offerElsewhere(t, w) {
				continue
			}

			s.recallOlder(w, t)
			s.assign(s.choose(t, w), w)
			continue
		}

		w.savesFor = t
		if w.usedSlots() != w.Info.Slots { // a full worker has considered only its bound tasks
			w.claimant = t
		}
		saving = true
		if t.Bound == nil {
			t.Class.saver = w
		}
		if !s.special && !w.hasBacklog(t.Class) { // every task needs slots, so none can pass t
			return
		}
	}

	if !w.ready {
		w.ready = true
		for _, c := range s.classes {
			c.makeReady(w)
		}
	}

	s.recallFor(w)
}

// next returns the next task for w, or nil. If that task needs more than w has free, w must reserve
// its free slots for it. The caller then passes saving as true, and next returns only tasks that
// fit and may overtake the waiting task.
func (s *Scheduler) next(w *Worker, saving bool) *Task {
	next := s.nextBound(w)
	if next != nil && (saving || s.leavesRoom(next, w) || w.awaitsSpace(next)) {
		next = s.passingBound(w)
	}

	for _, c := range s.classes {
		for t := range s.front(c) {
			if next != nil && !t.before(next, w) {
				break
			}
			if s.mayRun(t, w) {
				if w.hasRoom(c) || !saving && s.shouldSave(w, t) {
					next = t
				}
				break
			}
		}
	}
	return next
}

// leavesRoom reports whether t must wait because w is reserving its free slots for another owner's
// task.
func (s *Scheduler) leavesRoom(t *Task, w *Worker) bool {
	return w.savesFor != nil && t.mustRespect(w.savesFor, w) && s.savedFor(w) != nil
}

// nextBound returns the first of the tasks that only w may run, and refuses those that w can never run (see neverFits).
func (s *Scheduler) nextBound(w *Worker) *Task {
	t := w.firstBound()
	if t != nil && w.Draining && !w.hasCallerOf(t.Class) {
		return nil
	}

	for t != nil && w.neverFits(t.Class) {
		s.dequeue(t)
		s.act(Action{Kind: Refuse, Task: t, Worker: w})
		t = w.firstBound()
	}
	return t
}

// firstBound returns the next queued task that only w may run, or nil.
func (w *Worker) firstBound() (first *Task) {
	if w.Unavailable {
		return w.firstAdmitted()
	}

	for t := range w.queue.leaders {
		if t.claims(w) {
			return t
		}
		if first == nil || t.compareOwners(first, w) < 0 {
			first = t
		}
	}
	return first
}

// neverFits reports whether w certainly can't run a task of c, because it is too small or can't
// provide the environment. A worker's resources are known only once its full description has been
// fetched.
func (w *Worker) neverFits(c *Class) bool {
	certain := w.Listed && (w.Info.Known || !c.special())
	return certain && (c.sizeMismatch(w).Found() || c.environmentMismatch(w).Found())
}

// passingBound returns the first task bound to w that fits now, and may overtake any task for which
// w is reserving slots. It returns nil if there is none.
func (s *Scheduler) passingBound(w *Worker) *Task {
	n := 0
	for t := range w.queue.each() {
		fits := w.Admits(t.Class) && w.hasRoom(t.Class) && !t.Class.sizeMismatch(w).Found()
		if fits && !w.awaitsSpace(t) && s.mayPass(t, w) {
			return t
		}
		n++
		if n > maxSkipped {
			break
		}
	}
	return nil
}

// shouldSave reports whether w should reserve its free slots for t, which needs more than are free.
// Without this, small tasks could take each slot as it becomes free, and t would wait forever. If
// the class's saver is already reserving slots for t, w doesn't.
func (s *Scheduler) shouldSave(w *Worker, t *Task) bool {
	c := t.Class
	if c.key.slots == tasks.NoSlot && c.key.need == "" { // t needs no slot, and is already first in line for the next place for such tasks
		return false
	}

	if w.hasBacklog(c) { // t is waiting for file transfers, so other tasks may use the slots
		return false
	}

	// A worker with more tasks than slots must reserve too. Short tasks are queued there, so
	// otherwise no slot would ever be free.
	if w.usedSlots() == w.Info.Slots || s.hasItsShare(t, w) {
		return false
	}

	other := c.saver
	if other == nil || other == w {
		return true
	}
	return other.savesFor != t || s.savedFor(other) == nil
}

// savedFor returns the task for which w is reserving its free slots, or nil.
func (s *Scheduler) savedFor(w *Worker) *Task {
	t := w.savesFor
	if t == nil {
		return nil
	}

	// The task may have left the front of its queue since, or have failed on w.
	isFirst := t.Queued() && t.queue().leads(t)
	if !isFirst || t.Class.sizeMismatch(w).Found() || !s.mayRun(t, w) {
		w.savesFor = nil
	}
	return w.savesFor
}

// maxSkipped is the most tasks at the front of a queue that are skipped when searching for one that
// may start.
const maxSkipped = 64

// front yields c's queued tasks, up to and including the first that has no restrictions of its own.
// If that task can't start, the tasks behind it can't either.
func (s *Scheduler) front(c *Class) func(func(*Task) bool) {
	return func(yield func(*Task) bool) {
		n := 0
		for t := range c.queue.each() {
			n++
			if !yield(t) || !s.differs(t) || n > maxSkipped {
				return
			}
		}
	}
}

// place assigns the first queued task of c for which a worker has room.
func (s *Scheduler) place(c *Class) {
	for t := range s.front(c) {
		s.reportBarred(t)
		if s.givesUp(t) {
			s.dequeue(t)
			s.act(Action{Kind: GiveUp, Task: t, Worker: s.Barred(t)[0]})
			s.wakeClass(c) // for the next task
			return
		}

		if s.assignToBest(t) {
			if c.queue.n > 0 {
				s.wakeClass(c) // for the next task
			}
			return
		}
	}
}

// assignToBest gives t to the worker that suits it best, and reports whether any had room.
func (s *Scheduler) assignToBest(t *Task) bool {
	if t.Class.key.lone {
		w, passedOver := s.placeLone(t)
		if w != nil {
			s.assignLone(t, w, passedOver)
		}
		return w != nil
	}

	w := s.pick(t)
	if w != nil {
		w = s.preferHolder(t, w)
		s.assign(s.choose(t, w), w)
	}
	return w != nil
}

// First returns the first queued task of the run with the id group, or nil. It finds only runs that
// have their own Class.
func (s *Scheduler) First(group tasks.ID) *Task {
	for _, c := range s.classes {
		if c.key.group == group && c.queue.n > 0 {
			return c.queue.first()
		}
	}
	return nil
}
