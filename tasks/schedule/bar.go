package schedule

import "time"

// This file implements bars. A bar keeps all tasks of a run away from a worker that lacks something
// they need. The circuit breaker would detect that worker only after several failures, and would
// keep probing it. A bar ends with the run, or when the worker's agent restarts.

// returnWait is how long a run waits for a worker that has stopped matching, because the worker may
// only be restarting. It applies if only barred workers are left and some of the run's tasks have
// succeeded.
const returnWait = time.Minute

// bar keeps the tasks of a run away from one worker.
type bar struct {
	boot   string // the worker's boot id; a restart ends the bar
	strict bool   // it applies even if no other worker is left
}

// bars lists the workers from which one run is barred.
type bars struct {
	byWorker map[string]bar // by id
	givesUp  bool           // set by GiveUpIfBarred
	reports  bool           // set by ReportIfBarred
}

// barsOf returns the bars of t's run, or nil if it has none.
func (s *Scheduler) barsOf(t *Task) *bars {
	if len(s.bars) == 0 {
		return nil
	}
	return s.bars[t.Group]
}

// on returns the bar on w, and whether there is one. bs may be nil.
func (bs *bars) on(w *Worker) (bar, bool) {
	if bs == nil {
		return bar{}, false
	}

	b, ok := bs.byWorker[w.ID]
	if !ok || b.boot != w.Info.Boot {
		return bar{}, false
	}
	return b, true
}

// Bar keeps all tasks of t's run away from t's current worker, and recalls those that are waiting
// there.
func (s *Scheduler) Bar(t *Task) {
	t.Worker.environments.remove(t.Class.environment)
	t.Worker.processes.remove(t.Class.process)
	s.addBar(t, true)
}

// Suspect bars t's run from t's current worker, but only while another worker might do better. It
// does nothing if a task of the run has already succeeded on that worker, and a later success there
// lifts the bar.
func (s *Scheduler) Suspect(t *Task) {
	if !s.HasSucceeded(t) {
		s.addBar(t, false)
	}
}

func (s *Scheduler) addBar(t *Task, strict bool) {
	w := t.Worker
	bs := s.bars[t.Group]
	if old, ok := bs.on(w); ok && (old.strict || !strict) {
		return
	}

	if bs == nil {
		bs = &bars{byWorker: map[string]bar{}}
		s.bars[t.Group] = bs
	}
	bs.byWorker[w.ID] = bar{boot: w.Info.Boot, strict: strict}

	var waiting []*Task
	for o := range w.Tasks() {
		if o != t && o.Group == t.Group && o.waits() {
			waiting = append(waiting, o)
		}
	}
	s.recall(w, waiting)
	s.wakeClasses() // other barred workers may be the best now
}

// Succeeded notes that t has succeeded on its worker.
func (s *Scheduler) Succeeded(t *Task) {
	c := t.Class
	if c.process != 0 {
		t.Worker.processes.add(c.process)
		delete(s.lacking(t), t.Worker.ID)
	}

	if c.key.group.IsZero() || !c.runsPrograms() || s.HasSucceeded(t) {
		return
	}

	if s.succeeded[t.Group] == nil {
		s.succeeded[t.Group] = map[string]bool{}
	}
	s.succeeded[t.Group][t.Worker.ID] = true

	bs := s.barsOf(t)
	if b, ok := bs.on(t.Worker); ok && !b.strict {
		delete(bs.byWorker, t.Worker.ID)
		s.Wake(t.Worker)
	}
}

// HasSucceeded reports whether a task of t's run has succeeded on the worker of t. Successes are
// recorded only for runs that have their own Class and whose tasks start processes.
func (s *Scheduler) HasSucceeded(t *Task) bool { return s.succeeded[t.Group][t.Worker.ID] }

// GiveUpIfBarred makes the scheduler emit GiveUp for each of g's queued tasks that has only barred
// workers left, now or later. By default, those tasks keep waiting.
func (s *Scheduler) GiveUpIfBarred(g *Group) {
	if bs := s.bars[g]; bs != nil && !bs.givesUp {
		bs.givesUp = true
		s.wakeClasses()
	}
}

// ReportIfBarred requests a single AllBarred action, which is emitted as soon as one of g's queued
// tasks has only barred workers left.
func (s *Scheduler) ReportIfBarred(g *Group) {
	if bs := s.bars[g]; bs != nil && !bs.reports {
		bs.reports = true
		s.wakeClasses()
	}
}

// reportBarred emits the AllBarred action for the queued task t, if ReportIfBarred requested it and
// only barred workers are left.
func (s *Scheduler) reportBarred(t *Task) {
	if bs := s.barsOf(t); bs != nil && bs.reports && s.OnlyBarredLeft(t) {
		bs.reports = false
		s.act(Action{Kind: AllBarred, Task: t, Worker: s.Barred(t)[0]})
	}
}

// Unbar ends all bars of a run.
func (s *Scheduler) Unbar(g *Group) {
	if s.bars[g] != nil {
		delete(s.bars, g)
		s.wakeClasses()
	}
}

// Ended forgets a run that has ended.
func (s *Scheduler) Ended(g *Group) {
	if len(s.bars)+len(s.succeeded)+len(s.lacks)+len(s.unixRuns) > 0 {
		delete(s.lacks, g)
		delete(s.unixRuns, g)
		delete(s.bars, g)
		delete(s.succeeded, g)
	}
}

// Barred returns the workers that match t but from which Bar has excluded its run, sorted by name.
func (s *Scheduler) Barred(t *Task) (ws []*Worker) {
	bs := s.barsOf(t)
	for _, w := range s.workers {
		if w == nil || !t.Class.fits[w.index].idle {
			continue
		}
		if b, _ := bs.on(w); b.strict {
			ws = append(ws, w)
		}
	}

	SortWorkers(ws)
	return ws
}

// OnlyBarredLeft reports whether some workers match t, but Bar has excluded it from every one that
// it could otherwise use. It is false while the run waits for a worker to return (see returnWait).
func (s *Scheduler) OnlyBarredLeft(t *Task) bool {
	if s.barsOf(t) == nil || s.HasWorker(t, Refused, nil) {
		return false
	}

	mayReturn := len(s.succeeded[t.Group]) > 0 && s.now.Sub(t.Class.LostMatch) < returnWait
	return !mayReturn && len(s.Barred(t)) > 0
}

// OnlySubmitterLeft reports whether the host from which t was submitted is the only matching worker
// that its run isn't barred from.
func (s *Scheduler) OnlySubmitterLeft(t *Task) bool {
	for _, w := range s.workers {
		if w != nil && t.Class.fits[w.index].idle && w.IsSubmitterOf(t) {
			return !s.isBarred(t, w) && !s.HasWorker(t, Refused, w)
		}
	}
	return false
}

// givesUp reports whether the queued task t must end because only barred workers are left and
// GiveUpIfBarred was called.
func (s *Scheduler) givesUp(t *Task) bool {
	bs := s.barsOf(t)
	return bs != nil && bs.givesUp && s.OnlyBarredLeft(t)
}

// isBarred reports whether a bar keeps t from w now.
func (s *Scheduler) isBarred(t *Task, w *Worker) bool {
	bs := s.barsOf(t)
	b, ok := bs.on(w)
	if !ok || b.strict {
		return ok
	}

	for _, o := range s.workers {
		if o == nil || !t.Class.fits[o.index].idle || t.Elsewhere(o.ID) {
			continue
		}
		if _, barred := bs.on(o); !barred && !s.IsUnable(t, o) {
			return true // o may do better
		}
	}
	return false
}

// wakeClasses makes the next Actions look for workers for all queued tasks.
func (s *Scheduler) wakeClasses() {
	for _, c := range s.classes {
		if c.queue.n > 0 {
			s.wakeClass(c)
		}
	}
}
