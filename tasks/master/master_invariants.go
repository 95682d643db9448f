package master

import (
	"cmp"
	"fmt"

	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/schedule"
)

// checkLocked verifies that each open task is in exactly one place, and that the counters agree with the tasks.
func (m *Master) checkLocked() error {
	if m.closed || m.badMove != nil {
		return m.badMove
	}

	c := m.takeCensusLocked()
	for _, t := range m.tasks {
		if err := cmp.Or(t.checkPlace(), t.checkAttempts()); err != nil {
			return fmt.Errorf("task %s: %w", t.ID, err)
		}
	}

	for r, counted := range c.runs {
		if err := r.checkCountersLocked(counted); err != nil {
			return fmt.Errorf("run %s: %w", r.id, err)
		}
	}

	for _, w := range m.roster.workers {
		if err := cmp.Or(w.checkSeats(), compareCount("refs", w.refs, c.refs[w])); err != nil {
			return fmt.Errorf("worker %q: %w", w.Info.Name, err)
		}
	}

	return cmp.Or(
		compareCount("queued tasks", m.figures.Queued, c.states.Queued),
		compareCount("running tasks", m.figures.Running, c.states.Running),
		compareCount("listed queued tasks", m.lists[queuedList].Len(), c.listed.Queued),
		compareCount("listed running tasks", m.lists[runningList].Len(), c.listed.Running),
		compareCount("tasks on disk", m.waiting, c.onDisk),
		m.sched.Check(c.inQueues),
	)
}

func compareCount(name string, counter, counted int) error {
	if counter == counted {
		return nil
	}
	return fmt.Errorf("the counter of %s is %d, but there are %d", name, counter, counted)
}

// checkPlace verifies that t is in the data structure that belongs to its phase, and in no other.
func (t *task) checkPlace() error {
	places := t.places()
	want := t.phase
	if want == life.Running {
		want = life.Sent
	}

	switch {
	case t.hasLimits() && t.Queued() && t.ticket() == nil:
		return fmt.Errorf("it is queued without a ticket for its limits")
	case t.ticket() != nil && !t.hasEntry() && t.phase != life.Blocked:
		return fmt.Errorf("it is %v, and still has a ticket for its limits", t.phase)
	case len(places) == 0:
		return fmt.Errorf("it is %v, and in no place", t.phase)
	case len(places) > 1:
		return fmt.Errorf("it is in several places: %v", places)
	case places[0] != want:
		return fmt.Errorf("it is %v, and in the place for %v", t.phase, places[0])
	}
	return nil
}

// places returns the phases whose data structures currently contain t.
func (t *task) places() (places []life.Phase) {
	add := func(place life.Phase, isThere bool) {
		if isThere {
			places = append(places, place)
		}
	}

	e := t.run.extra
	isInPacing := e != nil && e.pacing.len() > 0 && e.later.Has(t)
	keepsSeatUntilEnd := t.phase == life.Ending && t.open != nil && t.open.hasRun()

	add(life.Accepting, t.run.phase == life.RunAccepting && !t.hasEnded())
	add(life.Blocked, isInPacing)
	add(life.Blocked, t.extra != nil && t.extra.blocker != nil)
	add(life.Queued, t.hasEntry() && t.open == nil) // with open attempts, a queued entry is for a further attempt
	add(life.Sent, t.open != nil && !keepsSeatUntilEnd)
	add(life.Ending, t.phase == life.Ending)
	add(life.Ended, t.result != nil)
	return places
}

// checkAttempts verifies that each open attempt has its own number, and its own seat on a worker.
func (t *task) checkAttempts() error {
	for a := range t.attempts {
		switch {
		case a.seat.Worker == nil || attemptIn(a.seat) != a:
			return fmt.Errorf("attempt %d has no seat of its own", a.number)
		case a.number > t.attempt || t.attemptNumbered(a.number) != a:
			return fmt.Errorf("attempt %d has no number of its own", a.number)
		}
	}
	return nil
}

// checkSeats verifies that only open attempts and unsent tasks occupy w.
func (w *worker) checkSeats() error {
	for seat := range w.Tasks() {
		t := taskOf(seat)
		switch {
		case t.result != nil:
			return fmt.Errorf("task %s has ended, and still has a seat", t.ID)
		case seat.Step > schedule.Recording && attemptIn(seat) == nil:
			return fmt.Errorf("task %s has a seat without an attempt", t.ID)
		}
	}
	return nil
}

func (r *Run) checkCountersLocked(counted *runCensus) error {
	if r.phase.IsOpen() && r.sealed && r.ended == r.count {
		return fmt.Errorf("it has no task left, and is still %v", r.phase)
	}

	paced := 0
	if r.extra != nil {
		paced = r.extra.pacing.len()
	}

	states := r.set.counts(r)
	queued := counted.states.Queued + counted.onDisk

	return cmp.Or(
		compareCount("paced tasks", paced, counted.paced),
		compareCount("tasks in memory", int(r.inMemory), counted.states.Tasks()),
		compareCount("open tasks", int(r.count-r.ended), queued+counted.states.Running),
		compareCount("queued tasks", states.Queued, queued),
		compareCount("running tasks", states.Running, counted.states.Running),
	)
}

// census is a recount of the tasks of a Master, for checkLocked. Master.mu guards it.
type census struct {
	states   Counts
	listed   Counts // without ephemeral tasks
	inQueues int
	onDisk   int

	runs map[*Run]*runCensus
	refs map[*worker]int
}

// runCensus is the recount of one run.
type runCensus struct {
	states Counts // counts only the tasks in memory
	paced  int
	onDisk int
}

func (m *Master) takeCensusLocked() *census {
	c := &census{runs: map[*Run]*runCensus{}, refs: map[*worker]int{}}
	for _, r := range m.runs {
		c.addRun(r)
	}
	for _, t := range m.tasks {
		c.addTask(t)
	}
	return c
}

// addRun returns the census of r. On the first call for r, it also counts the run's tasks that are
// only on disk.
func (c *census) addRun(r *Run) *runCensus {
	if counted := c.runs[r]; counted != nil {
		return counted
	}

	counted := &runCensus{}
	c.runs[r] = counted

	counted.onDisk = r.set.unloaded()
	c.onDisk += counted.onDisk

	return counted
}

func (c *census) addTask(t *task) {
	run := c.addRun(t.run)

	state := t.state()
	*c.states.of(state)++
	*run.states.of(state)++
	if !t.run.Options.Ephemeral {
		*c.listed.of(state)++
	}

	if t.Queued() {
		c.inQueues++
	}
	if t.isPaced() {
		run.paced++
	}
	if t.phase.IsBeforeQueue() {
		c.refs[t.bound()]++
	}
}
