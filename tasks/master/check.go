package master

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/scagent/scagent/tasks/schedule"
)

// checkLocked verifies that each open task is in exactly one place, and that the counters agree with the tasks.
func (m *Master) checkLocked() error {
	if m.closed {
		return nil
	}

	c := m.takeCensusLocked()
	for _, t := range m.tasks {
		if err := cmp.Or(c.checkPlace(t), t.checkAttempts()); err != nil {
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

// checkPlace verifies that exactly one part is responsible for the next step of an open task, and none for an ended one.
func (c *census) checkPlace(t *task) error {
	places := c.placesOf(t)

	switch {
	case t.result != nil && len(places) > 0:
		return fmt.Errorf("it has ended, and is still %v", places)
	case t.result == nil && len(places) == 0:
		return errors.New("it is open, and in no place")
	case len(places) > 1:
		return fmt.Errorf("it is in several places: %v", places)
	}
	return nil
}

// placesOf names the parts that have t.
func (c *census) placesOf(t *task) (places []string) {
	add := func(place string, isThere bool) {
		if isThere {
			places = append(places, place)
		}
	}

	isEnding := t.endRecorded && t.result == nil
	keepsSeatUntilEnd := isEnding && t.open != nil && t.open.hasRun()

	add("accepting", t.run.accepting && !t.hasEnded())
	add("paced", t.isHeld() && c.paced[t])
	add("backing off", t.backingOff && !t.isHeld())
	add("parked", t.parkedFor() != nil)
	add("scheduled", t.hasEntry() && t.open == nil) // beside open attempts, the entry is for a further one
	add("active", t.open != nil && !keepsSeatUntilEnd)
	add("ending", isEnding)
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

// checkSeats verifies that only open attempts and unsent tasks take room on w.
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
	held := 0
	if r.extra != nil {
		held = r.extra.held
	}

	states := r.countsLocked()
	queued := counted.states.Queued + counted.onDisk

	return cmp.Or(
		compareCount("held tasks", held, counted.held),
		compareCount("tasks in memory", int(r.inMemory), counted.states.Tasks()),
		compareCount("open tasks", int(r.count-r.ended), queued+counted.states.Running),
		compareCount("queued tasks", states.Queued, queued),
		compareCount("running tasks", states.Running, counted.states.Running),
	)
}
