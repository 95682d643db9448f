package schedule

import "github.com/scagent/scagent/tasks"

// WantedSlots returns the slots for the tasks that wait here or in the queue of a worker. It leaves out bound tasks,
// because no further worker could run them.
func (s *Scheduler) WantedSlots() (n int64) {
	for _, c := range s.classes {
		n += c.wantedSlots()
	}

	for _, w := range s.workers {
		if w == nil {
			continue
		}
		for t := range w.tasks.each() {
			if t.waits() {
				n += LeastSlots(1, t.Class.key.slots)
			}
		}
	}
	return n
}

// wantedSlots returns the slots for the queue of c. Tasks that take no slot still need one worker.
func (c *Class) wantedSlots() int64 {
	n := LeastSlots(c.queue.n, c.key.slots)
	if c.queue.n > 0 && c.matching == 0 {
		return max(1, n)
	}
	return n
}

// LeastSlots returns how many slots count tasks take on the smallest workers. each is their tasks.Options.Slots.
func LeastSlots(count, each int) int64 {
	if each == tasks.NoSlot {
		return 0
	}
	return int64(count) * int64(max(1, each))
}
