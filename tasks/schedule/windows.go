package schedule

// AvoidWindows lets the tasks of a run go to a worker with Windows only if no other worker matches. They wait for a busy one,
// and they return to one on which they have failed.
func (s *Scheduler) AvoidWindows(g *Group) { s.unixRuns[g] = true }

func (w *Worker) hasWindows() bool {
	facts, _ := w.node.Facts.(map[string]any)
	return facts["os"] == "windows"
}

// mayAvoidWindows is false in a pool without Windows, where the mark costs nothing.
func (s *Scheduler) mayAvoidWindows(t *Task) bool {
	return s.hasSeenWindows && t.Bound == nil && s.unixRuns[t.Group]
}

// leavesToUnix reports whether w would misread the line of t, and another worker can run it.
func (s *Scheduler) leavesToUnix(t *Task, w *Worker) bool {
	if !s.mayAvoidWindows(t) || !w.hasWindows() {
		return false
	}

	for _, o := range s.workers {
		if o == nil || !t.Class.fits[o.index].idle || o.hasWindows() {
			continue
		}

		if t.avoided[o.ID] != Refused && !t.Elsewhere(o.ID) {
			return true
		}
	}
	return false
}
