package master

// Suspend stops assigning tasks to workers, until it is called with "". The text why appears in
// lists as the tasks' reason for waiting. Attempts that workers already have continue.
func (m *Master) Suspend(why string) {
	m.mu.Lock()
	defer m.scheduleAndUnlock()

	m.suspendedFor = why
	m.sched.Suspended = why != ""
	for _, w := range m.roster.workers {
		m.sched.Wake(&w.Worker)
	}
}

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

// Unsettled returns how many tasks are assigned to workers, and how many open runs a restart may
// interrupt. That number covers the runs that exist only in memory, and the batches that depend on a
// client.
func (m *Master) Unsettled() (sent, memory int) {
	m.mu.Lock()
	defer m.mu.Unlock()

	for _, w := range m.roster.workers {
		assigned, _ := w.Len()
		sent += assigned
	}

	for _, r := range m.runs {
		if !r.storesFirst && !r.hasEndedLocked() {
			memory++
		}
	}
	return sent, memory
}

// defersNewLocked reports whether submissions wait for Resume, see Config.DeferNew.
func (m *Master) defersNewLocked() bool { return m.cfg.DeferNew && !m.resumed }
