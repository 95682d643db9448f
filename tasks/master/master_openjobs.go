package master

// Keeps returns how many tasks have not ended, and how many runs have files that no client has fetched.
func (m *Master) Keeps() (open, unfetched int) {
	m.mu.Lock()
	defer m.mu.Unlock()

	for e := range m.retention.Items() {
		if e.Unfetched {
			unfetched++
		}
	}
	return m.figures.open() + m.waiting, unfetched
}

// StoredOpenRuns returns how many runs a restart would continue, not counting batches that depend
// on a client.
func (m *Master) StoredOpenRuns() int {
	m.mu.Lock()
	defer m.mu.Unlock()

	open := map[*Run]bool{}
	note := func(r *Run) {
		if r.storesFirst && !r.hasEndedLocked() {
			open[r] = true
		}
	}

	for _, r := range m.runs {
		note(r)
	}
	for _, t := range m.tasks { // m.runs omits most single-task runs
		note(t.run)
	}
	return len(open)
}

// defersNewLocked reports whether submissions wait for Resume, see Config.DeferNew.
func (m *Master) defersNewLocked() bool { return m.cfg.DeferNew && !m.resumed }
