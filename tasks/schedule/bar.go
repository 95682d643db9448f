package schedule

import "time"

// This file keeps all tasks of a run from a worker that lacks something which they need. The breaker would find such
// a worker only after several failures, and would go on probing it. A bar ends with the run, or when the agent of the
// worker is restarted.

// returnWait is how long the tasks of a run wait for a worker that has ceased to match, if only barred workers are
// left and some tasks have succeeded. The worker may only be restarting.
const returnWait = time.Minute

// bar keeps the tasks of a run from one worker.
type bar struct {
	boot   string // of the worker
	strict bool   // it holds even if no other worker is left
}

// bars has the bars of one run.
type bars struct {
	byWorker map[string]bar // by id
	givesUp  bool           // see GiveUpIfBarred
	reports  bool           // see ReportIfBarred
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

// Bar keeps the tasks of t's run from the worker of t, and recalls those that wait there.
func (s *Scheduler) Bar(t *Task) {
	t.Worker.environments.remove(t.Class.environment)
	t.Worker.processes.remove(t.Class.process)
	s.addBar(t, true)
}

// Suspect is Bar for as long as another worker may do better. It does nothing if a task of the run has succeeded on
// the worker of t, and such a success ends it.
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

// HasSucceeded reports whether a task of t's run has succeeded on the worker of t.
func (s *Scheduler) HasSucceeded(t *Task) bool { return s.succeeded[t.Group][t.Worker.ID] }

// GiveUpIfBarred makes the scheduler give up the queued tasks of a run for which only barred workers are left, now
// and later. Until then they wait.
func (s *Scheduler) GiveUpIfBarred(g *Group) {
	if bs := s.bars[g]; bs != nil && !bs.givesUp {
		bs.givesUp = true
		s.wakeClasses()
	}
}

// ReportIfBarred asks for one action AllBarred, as soon as only barred workers are left for a queued task of a run.
func (s *Scheduler) ReportIfBarred(g *Group) {
	if bs := s.bars[g]; bs != nil && !bs.reports {
		bs.reports = true
		s.wakeClasses()
	}
}

// reportBarred answers ReportIfBarred if that is due for the queued task t.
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

// Barred returns the workers that match t and on which Bar has barred its run, sorted by name.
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

// OnlyBarredLeft reports whether workers match t, and Bar keeps it from all that it could go to.
func (s *Scheduler) OnlyBarredLeft(t *Task) bool {
	if s.barsOf(t) == nil || s.HasWorker(t, Refused, nil) {
		return false
	}

	mayReturn := len(s.succeeded[t.Group]) > 0 && s.now.Sub(t.Class.LostMatch) < returnWait
	return !mayReturn && len(s.Barred(t)) > 0
}

// givesUp reports whether the queued task t has to end.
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
