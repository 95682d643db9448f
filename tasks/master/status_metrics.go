package master

import (
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/observe/histogram"
	"github.com/scagent/scagent/tasks/schedule"
)

// Figures are statistics of all tasks, including ephemeral ones.
type Figures struct {
	Queued, Running int              // current numbers
	Ended           map[Ending]Ended // since the Master was created

	// WantedSlots is how many more slots the waiting tasks could use right now.
	WantedSlots int64
}

// Ending is the kind, state and code with which a task ended.
type Ending struct {
	Kind  tasks.Kind
	State tasks.State
	Code  tasks.Code
}

// Ended counts the tasks with the same Ending. Waited has the time from submission to end, less the
// run time of the last attempt. It leaves out tasks whose last attempt was lost, because its run time
// is unknown.
type Ended struct {
	Tasks  uint64
	Waited histogram.Times
}

// figures collects the Figures. Master.mu guards it.
type figures struct {
	Counts    // of tasks that are or were in memory
	ended     map[Ending]*Ended
	last      Ending // the Ending of the last task
	lastEnded *Ended // ended[last]; saves most lookups, because tasks usually end like the one before

	lastEnd time.Time // of the last task
}

// open returns the number of tasks that have not ended.
func (c *figures) open() int { return c.Queued + c.Running }

// end counts a task that has ended.
func (c *figures) end(r *tasks.Result) {
	c.lastEnd = r.FinishedAt

	e := Ending{r.Kind, r.State, r.Code}
	if c.lastEnded == nil || e != c.last {
		if c.ended[e] == nil {
			c.ended[e] = new(Ended)
		}
		c.last = e
		c.lastEnded = c.ended[e]
	}

	c.lastEnded.Tasks++
	ran := time.Duration(0)
	if r.Attempt > 0 {
		if r.Started.IsZero() || r.Finished.IsZero() {
			return
		}
		ran = r.Finished.Sub(r.Started) // both times are from the worker's clock
	}
	c.lastEnded.Waited.Add(r.FinishedAt.Sub(r.QueuedAt) - ran)
}

// Figures returns the current figures.
func (m *Master) Figures() Figures {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := Figures{
		Queued:  m.figures.Queued + m.waiting,
		Running: m.figures.Running,
		Ended:   make(map[Ending]Ended, len(m.figures.ended)),

		WantedSlots: m.wantedSlotsLocked(),
	}
	for e, n := range m.figures.ended {
		c.Ended[e] = *n
	}
	return c
}

// wantedSlotsLocked computes Figures.WantedSlots, at a cost that doesn't grow with the number of
// queued tasks. A foreground map counts as one task until the first worker matches, and then as the
// number of inputs that it has sent so far.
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

// NeedForFigures returns how much the unfinished tasks depend on up-to-date figures about workers,
// namely the busy slots and load that Update provides.
func (m *Master) NeedForFigures() schedule.Need {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.sched.Need()
}
