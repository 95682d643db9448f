package master

import (
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// Holders handles a worker's report of the owners whose tasks take its slots.
func (m *Master) Holders(l *wire.Link, holders []wire.Holder) {
	m.mu.Lock()
	defer m.mu.Unlock()

	w := m.roster.workers[l.Peer().Node]
	if w == nil || w.link != l {
		return
	}

	w.Holders = make([]schedule.Holder, len(holders))
	for i, h := range holders {
		w.Holders[i] = schedule.Holder(h)
	}
}
