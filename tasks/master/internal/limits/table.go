package limits

import (
	"time"

	"github.com/scagent/scagent/tasks"
)

// Host gives a Table timers and storage.
type Host interface {
	// After calls f after a delay, and then calls Admit until that returns nil.
	After(d time.Duration, f func())

	// Store saves a start, and returns the id to pass to Forget.
	Store(Start) tasks.ID
	Forget(tasks.ID)
}

// Table tracks the usage of all named limits, and the tasks that are waiting for them.
type Table struct {
	host     Host
	counters map[string]*counter
	lines    map[lineKey]*line

	changed []*counter       // the counters that changed since the last Admit
	ready   sorted[*counter] // the counters that would admit a task, ordered by that task's rank
}

// New returns an empty table.
func New(host Host) *Table {
	return &Table{host: host, counters: map[string]*counter{}, lines: map[lineKey]*line{}}
}

// Len returns how many names are in use.
func (tb *Table) Len() int { return len(tb.counters) }

// Due reports whether it is worth calling Admit, because a task may have become admissible.
func (tb *Table) Due() bool { return len(tb.changed)+len(tb.ready) > 0 }

// Admit returns the first waiting task whose limits all have capacity, or nil if there is none. The
// task becomes a candidate, which the caller should queue for a worker.
func (tb *Table) Admit() *Ticket {
	now := time.Now()
	for {
		tb.review(now)
		if len(tb.ready) == 0 {
			return nil
		}

		c := tb.ready[0].value
		tb.touch(c)

		l := c.firstOpen(now).parked[0].value
		first := l.waiting[0].value
		if closed := l.closedGate(first.rank, now); closed != nil {
			tb.park(l, closed)
			continue
		}

		first.becomeCandidate()
		return first
	}
}

// touch marks c for the next review.
func (tb *Table) touch(c *counter) {
	if !c.isChanged {
		c.isChanged = true
		tb.changed = append(tb.changed, c)
	}
}

// review brings the list of ready counters up to date, sets alarms, and removes the counters that nothing uses.
func (tb *Table) review(now time.Time) {
	// Remove all the old ranks first, because a line may have moved from one of these counters to
	// another.
	for _, c := range tb.changed {
		if c.isReady {
			tb.ready.remove(c.readyRank)
			c.isReady = false
		}
	}

	for _, c := range tb.changed {
		c.isChanged = false
		c.expire(now, tb.host)

		if g := c.firstOpen(now); g != nil {
			c.isReady = true
			c.readyRank = g.parked[0].rank
			tb.ready.insert(c.readyRank, c)
		}

		tb.setAlarm(c, now)
		if c.isUnused() {
			delete(tb.counters, c.name)
		}
	}

	clear(tb.changed)
	tb.changed = tb.changed[:0]
}

// setAlarm arranges a review of c for the next time at which one of its starts expires.
func (tb *Table) setAlarm(c *counter, now time.Time) {
	at := c.nextExpiry(now)
	if hasEarlierAlarm := !c.alarm.IsZero() && !c.alarm.After(at); at.IsZero() || hasEarlierAlarm {
		return
	}

	c.alarm = at
	tb.host.After(at.Sub(now), func() {
		if c.alarm.Equal(at) && tb.counters[c.name] == c {
			c.alarm = time.Time{}
			tb.touch(c)
		}
	})
}

// counterOf returns the counter for a name, and creates it if necessary.
func (tb *Table) counterOf(name string) *counter {
	c := tb.counters[name]
	if c == nil {
		c = &counter{name: name}
		tb.counters[name] = c
	}

	tb.touch(c)
	return c
}

// HasRoom reports whether all limits would let a task start now.
func (tb *Table) HasRoom(limits []tasks.Limit) bool {
	now := time.Now()
	for _, limit := range limits {
		if c := tb.counters[limit.Name]; c != nil && c.used(limit, now) >= limit.N {
			return false
		}
	}
	return true
}
