package schedule

import (
	"iter"
)

// This file announces queued tasks to the busy workers that will probably get them, so that those
// workers can prefetch the inputs. A worker prefetches for two queued tasks per task that it has.
// The inputs of tasks that -j holds back aren't prefetched.
//
// Sending such a task ahead would also let the worker prefetch, but a long task in a worker's queue
// would delay more urgent ones. An announced task stays in the master's queue. It therefore delays
// no task that comes before it, and an idle worker can get it at once, without a recall.
//
// A worker with room skips the tasks that were announced to others, as long as their class has
// other tasks of the same priority.

const (
	// announcedPerTask is how many tasks are announced to a worker for each task that it has. With
	// only one, its link would be idle between finishing one download and the next announcement.
	announcedPerTask = 2
	// maxAnnouncedTo bounds the queued tasks that are announced to one worker.
	maxAnnouncedTo = 32
	// maxAnnounced limits the announced tasks across all workers, and thereby the cost of searching
	// a queue.
	maxAnnounced = 1024
	// maxFruitless is how many searches in a row may find no task to announce. The next decision continues with the
	// next worker, so that the cost of a decision does not grow with the pool.
	maxFruitless = 32
)

// announcement records that a worker was told to expect a task. It lasts until the task leaves that
// worker, or goes to another.
type announcement struct {
	to      *Worker
	skipped int  // how often other workers have skipped the task
	held    bool // the worker already had the inputs, so the task waits longer for it; see wasPassedEnough
}

// announcer tracks which tasks a Scheduler has announced to which workers.
type announcer struct {
	of     map[*Task]*announcement
	queued int // announced tasks that are queued
	open   int // queued tasks with inputs that are not announced
	turn   int // index of the worker with which announce continues
}

// announce announces tasks to the workers in turn, until each has enough.
func (s *Scheduler) announce() {
	a := &s.announced
	passed := 0    // workers visited since the last announcement
	fruitless := 0 // unsuccessful searches since the last announcement

	for a.open > 0 && a.queued < maxAnnounced && passed < len(s.workers) {
		if fruitless == maxFruitless {
			return
		}

		w := s.workers[a.turn]
		a.turn = (a.turn + 1) % len(s.workers)
		passed++
		if w == nil || !s.wantsAnnouncement(w) {
			continue
		}

		t := s.nextToAnnounce(w)
		if t == nil {
			fruitless++
			continue
		}

		s.announceTo(w, t)
		passed = 0
		fruitless = 0
	}
	a.turn = 0
}

// wantsAnnouncement reports whether w should get another announcement.
func (s *Scheduler) wantsAnnouncement(w *Worker) bool {
	wanted := min(announcedPerTask*(w.tasks.n-w.ending), maxAnnouncedTo)
	return w.announced < wanted && w.Linked && !w.overtaken && s.isOpen(w)
}

func (s *Scheduler) announceTo(w *Worker, t *Task) {
	s.announced.of[t] = &announcement{to: w, held: s.affinityOf(t, w) == heldHere}
	s.announced.queued++
	s.announced.open--
	w.announced++
	w.lastWithInputs = t
	s.act(Action{Kind: Announce, Task: t, Worker: w})
}

// nextToAnnounce returns the task that w would get after the tasks already announced to it. It
// returns nil if that task has no inputs, or has the same inputs as the previous task.
func (s *Scheduler) nextToAnnounce(w *Worker) *Task {
	next := s.firstUnannounced(&w.queue, w)
	for _, c := range s.classes {
		if c.queue.n == 0 || !c.fits[w.index].now {
			continue
		}

		t := s.firstUnannounced(&c.queue, w)
		if t != nil && (next == nil || t.before(next, w)) {
			next = t
		}
	}

	if next != nil && next.Inputs != 0 && s.filesOf(next) != nil {
		next = s.announceInPlaceOf(next, w)
	}
	if next == nil || next.Inputs == 0 || w.getsInputsOf(next) {
		return nil
	}
	return next
}

// getsInputsOf reports whether w already has or is fetching t's inputs, because its previous task
// uses the same ones.
func (w *Worker) getsInputsOf(t *Task) bool {
	return w.lastWithInputs != nil && w.lastWithInputs.Inputs == t.Inputs
}

// forgetInputsOf stops assuming that w has t's inputs. It is called when t leaves w or its
// announcement ends, because the download may be incomplete, or w may remove the files.
func (w *Worker) forgetInputsOf(t *Task) {
	if w.lastWithInputs == t {
		w.lastWithInputs = nil
	}
}

// firstUnannounced returns the first task of q that is not announced and that w may run, or nil.
func (s *Scheduler) firstUnannounced(q *queue, w *Worker) *Task {
	unfit := 0
	for t := range q.each() {
		switch {
		case s.announced.of[t] != nil:
		case t.Bound != nil || s.suits(t, w):
			return t
		case unfit == maxSkipped:
			return nil
		default:
			unfit++
		}
	}
	return nil
}

// suits reports whether w may run t, given that it matches the class of t.
func (s *Scheduler) suits(t *Task, w *Worker) bool { return !s.isSuspended(t) && !s.Avoids(t, w) }

// peersOf yields t and the tasks of equal priority behind it in its queue, skipping those that w
// may not run.
func (s *Scheduler) peersOf(t *Task, w *Worker) iter.Seq[*Task] {
	return func(yield func(*Task) bool) {
		unfit := 0
		for o := t; o != nil && unfit <= maxSkipped; o = o.next {
			if !s.suits(o, w) {
				unfit++
				continue
			}
			if !yield(o) {
				return
			}
		}
	}
}

// isPromisedElsewhere reports whether w should leave the queued task t to another worker.
func (s *Scheduler) isPromisedElsewhere(t *Task, w *Worker) bool {
	if t.Inputs == 0 {
		return false
	}

	a := s.announced.of[t]
	return a != nil && a.to != w && s.isOpen(a.to) && !s.isOverdue(a)
}

// isOverdue reports whether an announced task has waited long enough for its worker that another
// may take it. That is so once it has been skipped as many times as there are announced tasks,
// unless its worker already had the inputs.
func (s *Scheduler) isOverdue(a *announcement) bool {
	return !a.held && a.skipped >= s.announced.queued
}

// countQueued updates the announcement counters. Call it with n = 1 when t enters a queue, and with
// n = -1 when it leaves one.
func (s *Scheduler) countQueued(t *Task, n int) {
	if t.Inputs == 0 {
		return
	}

	if a := s.announced.of[t]; a != nil {
		s.announced.queued += n
		a.to.announced += n
	} else {
		s.announced.open += n
	}
}

// settleAnnouncement updates the announcements just before the queued task t is assigned to w. If t
// was announced to another worker, that announcement is withdrawn.
func (s *Scheduler) settleAnnouncement(t *Task, w *Worker) {
	w.overtaken = false
	if t.Inputs == 0 {
		return
	}

	a := s.announced.of[t]
	if a != nil && a.to == w {
		return
	}

	w.lastWithInputs = t
	if a != nil {
		a.to.overtaken = a.to.overtaken || s.isOverdue(a)
		s.withdraw(t)
	}
}

// withdraw ends the announcement of t, if there is one.
func (s *Scheduler) withdraw(t *Task) {
	if t.Inputs == 0 {
		return
	}

	a := s.announced.of[t]
	if a == nil {
		return
	}

	if t.Queued() {
		s.announced.queued--
		s.announced.open++
		a.to.announced--
	}
	delete(s.announced.of, t)
	a.to.forgetInputsOf(t)

	if a.to.Linked {
		s.act(Action{Kind: Withdraw, Task: t, Worker: a.to})
	}
}

// withdrawAll ends all announcements to w. The worker forgets them when its link closes.
func (s *Scheduler) withdrawAll(w *Worker) {
	for t, a := range s.announced.of {
		if a.to == w {
			s.withdraw(t)
		}
	}
	w.lastWithInputs = nil
}
