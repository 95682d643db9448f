package schedule

// AvoidWindows makes g's tasks use a Windows worker only if no other worker matches. They would
// rather wait for a busy Unix worker, or return to one on which they have failed.
func (s *Scheduler) AvoidWindows(g *Group) { s.unixRuns[g] = true }

func (w *Worker) hasWindows() bool {
	facts, _ := w.node.Facts.(map[string]any)
	return facts["os"] == "windows"
}

// mayAvoidWindows reports whether AvoidWindows applies to t. It is false until the scheduler has
// seen a Windows worker, so that the feature costs nothing in pools without one.
func (s *Scheduler) mayAvoidWindows(t *Task) bool {
	return s.hasSeenWindows && t.Bound == nil && s.unixRuns[t.Group]
}

// leavesToUnix reports whether t should avoid w because w runs Windows and would misread t's
// command, and another worker can run it.
func (s *Scheduler) leavesToUnix(t *Task, w *Worker) bool {
	return s.mayAvoidWindows(t) && w.hasWindows() && s.hasOther(t, func(o *Worker) bool { return !o.hasWindows() })
}
