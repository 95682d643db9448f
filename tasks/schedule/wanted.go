package schedule

import "github.com/scagent/scagent/tasks"

// WantedSlots returns how many more slots would be needed to run the tasks that are queued here or
// waiting at a worker. It leaves out tasks that are bound to one worker, because an additional
// worker couldn't run them.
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

// wantedSlots returns how many slots c's queued tasks need. If no worker matches, the result is at
// least 1, because even tasks that take no slot need a worker.
func (c *Class) wantedSlots() int64 {
	n := LeastSlots(c.queue.n, c.key.slots)
	if c.queue.n > 0 && c.matching == 0 {
		return max(1, n)
	}
	return n
}

// LeastSlots returns the minimum number of slots that count tasks need, given that their
// tasks.Options.Slots is each. A task that takes all of a worker's slots counts as one.
func LeastSlots(count, each int) int64 {
	if each == tasks.NoSlot {
		return 0
	}
	return int64(count) * int64(max(1, each))
}
