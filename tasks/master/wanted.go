package master

import (
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/schedule"
)

// wantedSlotsLocked returns Figures.WantedSlots. Its cost does not grow with the number of queued tasks.
func (m *Master) wantedSlotsLocked() int64 {
	n := m.sched.WantedSlots() + m.roster.wantedSlots
	for _, b := range m.waitingBatchesLocked() {
		n += schedule.LeastSlots(b.startableOnDiskLocked(), b.Options.Slots)
	}
	return n
}

// startableOnDiskLocked returns how many of the tasks that are only in the journal could start now.
func (b *Batch) startableOnDiskLocked() int {
	if b.phase == life.RunPending || b.onHoldLocked() || b.stored.aside {
		return 0
	}

	inMemory := int(b.count-b.ended) - b.stored.waiting
	places := max(0, b.atOnceLocked()-inMemory)
	return min(places, b.stored.waiting)
}
