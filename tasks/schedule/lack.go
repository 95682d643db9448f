package schedule

// lacks records the workers that are missing a function or program that one run needs. It maps the
// program's name and then a worker's id to that worker's boot id.
type lacks map[string]map[string]string

// Lacks records that t's worker is missing t's program. The run's tasks that use this program then
// avoid the worker, as if it had been Unable to start each of them. This ends when a Python or Node
// call succeeds there, or when the worker restarts.
func (s *Scheduler) Lacks(t *Task) {
	if s.lacks[t.Group] == nil {
		s.lacks[t.Group] = lacks{}
	}
	if s.lacking(t) == nil {
		s.lacks[t.Group][*t.Program] = map[string]string{}
	}

	s.lacking(t)[t.Worker.ID] = t.Worker.Info.Boot
	s.wakeClasses() // other such workers may be the best now
}

// lacking returns the workers that lack the program of t.
func (s *Scheduler) lacking(t *Task) map[string]string {
	if len(s.lacks) == 0 || t.Program == nil {
		return nil
	}
	return s.lacks[t.Group][*t.Program]
}

// IsUnable reports whether w is known to be unable to start t.
func (s *Scheduler) IsUnable(t *Task, w *Worker) bool { return s.aversion(t, w) >= Unable }

// aversion returns why t should not go to w, or 0.
func (s *Scheduler) aversion(t *Task, w *Worker) Aversion {
	if s.leavesToOthers(t, w) {
		return Refused
	}

	boot, lacks := s.lacking(t)[w.ID]
	if lacks && boot == w.Info.Boot {
		return max(t.avoided[w.ID], Unable)
	}
	return t.avoided[w.ID]
}
