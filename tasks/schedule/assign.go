package schedule

import "github.com/scagent/scagent/tasks"

// Queue queues t. again means that t was queued before, and returns to its place.
func (s *Scheduler) Queue(t *Task, again bool) {
	g := t.Group
	q := t.queue()
	if !again && (q.n == 0 || t.Class.key.group.IsZero()) {
		g.setTurn(max(g.turn(), s.turn+1)) // behind the groups that wait
	}

	q.add(t, again)
	s.countQueued(t, 1)
	if t.Bound != nil {
		s.Wake(t.Bound)
	} else {
		s.wakeClass(t.Class)
	}
}

// Take gives t, which is in no queue, to w. The master calls it for the attempts of its earlier starts.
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
	s.settleAnnouncement(t, w)
	s.attractSiblings(t, w)
	s.dequeue(t)
	s.turn = max(s.turn, t.Group.turn())
	t.Group.setTurn(s.turn + 1)
	s.takeTurn(t, w)
	s.Take(t, w)
	s.act(Action{Kind: Assign, Task: t, Worker: w})
}

// Replace gives the room of t, which was just assigned, to another queued task. It reports whether that task may run
// there. If so, t is in no queue afterwards.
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

// Free frees the room of t's attempt, which is over. The worker still has the attempt, until Release.
func (s *Scheduler) Free(t *Task) {
	s.SetAside(t, false)
	s.use(t.Worker, t, -1)
	s.Wake(t.Worker)
	s.Advance(t, Ending)
	t.Worker.ending++
}

// Suspend keeps the queued tasks of a group from workers, or ends that. c is the class of a task.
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

// wakeSavers wakes the workers that may save their room for t, which has left its queue. The class keeps a saver while
// any worker saves for another of its tasks, so that this worker is woken in its turn.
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

// savesForTaskOf reports whether w saves its room for a task in the queue of c.
func (w *Worker) savesForTaskOf(c *Class) bool {
	t := w.savesFor
	return t != nil && t.Queued() && t.queue() == &c.queue
}

// Release takes t from its worker or its queue.
func (s *Scheduler) Release(t *Task) {
	if t.Queued() {
		s.dequeue(t)
	}
	s.withdraw(t)
	s.Wake(t.Bound) // it may be kept for t alone

	w := t.Worker
	if w == nil {
		return
	}

	s.SetAside(t, false)
	if t.Step == Ending { // the room is already free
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

// vacate frees w for the tasks of g, unless it has another of them. A restart restores attempts that their worker had
// given back, so it may find two on one worker.
func (g *Group) vacate(w *Worker) {
	delete(g.Apart, w.ID)

	for other := range w.Tasks() {
		if other.Group == g {
			g.Apart[w.ID] = other
			return
		}
	}
}

// SetApart notes that t is on a worker or has run there, so that other tasks of its group go elsewhere if they must
// go to different workers.
func (s *Scheduler) SetApart(t *Task, worker string) {
	g := t.Group
	if g.Apart == nil {
		return
	}
	g.Apart[worker] = t
	s.wakeClass(t.Class) // the others may now return to workers on which they failed
}

// isOpen reports whether w gets tasks that other workers may run too.
func (s *Scheduler) isOpen(w *Worker) bool { return w.Listed && !w.Draining && !s.paused(w) }

// isOpenFor is isOpen for the tasks of a class.
func (s *Scheduler) isOpenFor(w *Worker, c *Class) bool {
	return w.Listed && (!w.Draining || w.hasCallerOf(c)) && !s.paused(w)
}

func (s *Scheduler) paused(w *Worker) bool {
	return s.Suspended || s.Only != "" && w.ID != s.Only || s.now.Before(w.PausedUntil)
}

// mayRun reports whether w may run t, apart from its room.
func (s *Scheduler) mayRun(t *Task, w *Worker) bool {
	if s.isSuspended(t) || s.hasRunAsideOn(t, w) || !s.isOpenFor(w, t.Class) {
		return false
	}
	if !t.Class.fits[w.index].now || s.Avoids(t, w) {
		return false
	}
	return s.mayPass(t, w)
}

// mayPass reports whether t may get the room of w although w saves that for another task.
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
		if w.usedSlots() != w.Info.Slots { // a full worker has compared only its bound tasks
			w.claimant = t
		}
		saving = true
		if t.Bound == nil {
			t.Class.saver = w
		}
		if !s.special && !w.hasBacklog(t.Class) { // all tasks take slots and nothing else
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

// next returns the next task for w. If w has too little room for it, w must save what it has. While it does so,
// next returns only tasks that have room and may pass.
func (s *Scheduler) next(w *Worker, saving bool) *Task {
	next := s.nextBound(w)
	if next != nil && (saving || s.leavesRoom(next, w)) {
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

// leavesRoom reports whether t has to leave the room of w to a task of another owner.
func (s *Scheduler) leavesRoom(t *Task, w *Worker) bool {
	return w.savesFor != nil && t.mustRespect(w.savesFor, w) && s.savedFor(w) != nil
}

// nextBound returns the first of the tasks that only w may run, and refuses those that need more than w has.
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

// firstBound returns the next of the queued tasks that only w may run, or nil.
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

// neverFits reports whether it is certain that w has too little for a task of c, or cannot give it its environment.
// The resources of a worker are known only with its document.
func (w *Worker) neverFits(c *Class) bool {
	certain := w.Listed && (w.Info.Known || !c.special())
	return certain && (c.sizeMismatch(w).Found() || c.environmentMismatch(w).Found())
}

// passingBound returns the first of the tasks that only w may run, that has room and may pass.
func (s *Scheduler) passingBound(w *Worker) *Task {
	n := 0
	for t := range w.queue.each() {
		fits := w.Admits(t.Class) && w.hasRoom(t.Class) && !t.Class.sizeMismatch(w).Found()
		if fits && s.mayPass(t, w) {
			return t
		}
		n++
		if n > maxSkipped {
			break
		}
	}
	return nil
}

// shouldSave reports whether w should save its free room for t, which needs more. Otherwise small tasks could take each
// slot that becomes free, and t would wait for ever. Only one worker does this for a class.
func (s *Scheduler) shouldSave(w *Worker, t *Task) bool {
	c := t.Class
	if c.key.slots == tasks.NoSlot && c.key.need == "" { // it is first in line, and gets the next place for such tasks
		return false
	}

	if w.hasBacklog(c) { // t waits for the link, and other tasks may use the slots
		return false
	}

	// A worker with more tasks than slots saves too: short tasks wait there, so no slot would ever be free.
	if w.usedSlots() == w.Info.Slots || s.hasItsShare(t, w) {
		return false
	}

	other := c.saver
	if other == nil || other == w {
		return true
	}
	return other.savesFor != t || s.savedFor(other) == nil
}

// savedFor returns the task for which w saves its free room, or nil.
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

// maxSkipped is how many tasks at the front of a queue are skipped in search of one that may start.
const maxSkipped = 64

// front ranges over the first queued tasks of c, up to the first that may go to any worker that matches. Those behind
// it have to wait too.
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

// First returns a queued task of the run whose tasks wait in line, see Class, or nil.
func (s *Scheduler) First(group tasks.ID) *Task {
	for _, c := range s.classes {
		if c.key.group == group && c.queue.n > 0 {
			return c.queue.first()
		}
	}
	return nil
}
