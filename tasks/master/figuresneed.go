package master

import "github.com/scagent/scagent/tasks/schedule"

// NeedForFigures returns how much the unfinished tasks depend on the busy slots and the load that Update provides.
func (m *Master) NeedForFigures() schedule.Need {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.sched.Need()
}
