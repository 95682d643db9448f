package master

import "time"

// Duty returns why the master is still needed, or "" if it is idle. It also returns when the last
// task ended.
func (m *Master) Duty() (duty string, lastEnd time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()

	switch {
	case m.hasOpenJobsLocked():
		duty = "this agent has unfinished jobs"
	case m.retention.AwaitsClient():
		duty = "this agent has results that haven't been downloaded"
	}
	return duty, m.figures.lastEnd
}

func (m *Master) hasOpenJobsLocked() bool {
	if m.figures.open() > 0 || m.roster.wantedSlots > 0 {
		return true
	}

	for _, r := range m.runs { // a batch may wait for its next task
		if !r.hasEndedLocked() {
			return true
		}
	}
	return false
}
