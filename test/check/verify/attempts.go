package verify

import (
	"cmp"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// This file judges the attempts of a task together: how many there are, and when they run.

// hasStarted reports whether a worker has started the program of a.
func (a *attempt) hasStarted() bool {
	return slices.ContainsFunc(a.starts, func(s start) bool { return !s.void })
}

// hasSucceeded reports whether the owner has received a success of a.
func (a *attempt) hasSucceeded() bool {
	return slices.ContainsFunc(a.received, func(o outcome) bool { return !o.failed() })
}

// failure returns when the owner learned that a had failed or was interrupted. An attempt that the owner gave up
// has no failure.
func (a *attempt) failure() point {
	at := a.closed
	if i := slices.IndexFunc(a.received, outcome.failed); i >= 0 {
		at = a.received[i].at
	}

	if a.lost.is() && !a.lost.after(at, 0) {
		return point{}
	}
	return at
}

// retries counts the attempts that were offered after a failure. Each failure explains one.
func (t *task) retries() (n int) {
	var failures []point
	for i := range t.attempts {
		a := &t.attempts[i]
		precedes := func(failure point) bool { return !failure.after(a.offered, 0) }
		if j := slices.IndexFunc(failures, precedes); j >= 0 {
			failures = slices.Delete(failures, j, j+1)
			n++
		}

		if failure := a.failure(); failure.is() {
			failures = append(failures, failure)
		}
	}
	return n
}

// judgeDuplicates: I9.
func (c *checker) judgeDuplicates() {
	r := c.report
	quiet := r.Faults == 0 && r.Restarts == 0 && r.LeasesLost == 0 && r.Silences == 0
	for _, t := range c.order {
		var at []point
		for i := range t.attempts {
			starts := t.attempts[i].starts
			if slices.ContainsFunc(starts, func(s start) bool { return s.void }) {
				continue
			}
			for _, s := range starts {
				at = append(at, s.at)
			}
		}

		starts := max(t.begun(), len(at))
		extra := max(0, starts-1-t.retries())
		r.Duplicates += extra

		allowed := 0
		if t.hedge {
			allowed = 1
		}
		if quiet && extra > allowed {
			c.fail(9, t, 0, at, "it was started %d times without any fault", starts)
		}
	}
}

// judgeOverlap: I10.
func (c *checker) judgeOverlap(t *task) {
	runs := slices.DeleteFunc(slices.Clone(t.runs), func(r run) bool { return !r.complete() })
	slices.SortFunc(runs, func(a, b run) int { return cmp.Or(cmp.Compare(a.n, b.n), cmp.Compare(a.start, b.start)) })

	for i, newer := range runs {
		for _, older := range runs[:i] {
			overlap := newer.start < older.end && older.start < newer.end
			if overlap && !c.mayOverlap(t, older, newer) {
				at := []point{t.attempt(older.n).offered, t.attempt(newer.n).offered}
				c.fail(10, t, newer.n, at, "two runs overlap without a fault: %s", describe(older, newer))
				break
			}
		}
	}
}

// mayOverlap reports whether the owner had a reason for the newer of two runs. The older attempt may start last,
// if it waited at its worker during the fault.
func (c *checker) mayOverlap(t *task, older, newer run) bool {
	first, second := *t.attempt(older.n), *t.attempt(newer.n)
	if t.hedge && first.worker != second.worker {
		return true
	}

	from := min(older.start, newer.start)
	if first.offered.is() && older.n != newer.n {
		from = min(from, first.offered.wall)
	}
	return c.disturbed(from, max(older.start, newer.start), t.owner, first.runner())
}

// runner returns the worker of a, even if the history of its owner is missing.
func (a *attempt) runner() *node {
	if a.worker == nil && len(a.starts) > 0 {
		return a.starts[0].node
	}
	return a.worker
}

// judgeOutliving: the part of I4 about attempts that run when their task ends.
func (c *checker) judgeOutliving(t *task, f *end) {
	for i := range t.attempts {
		a := &t.attempts[i]
		if !a.hasStarted() || a.lost.is() || !a.offered.is() || len(a.received) > 0 {
			continue
		}

		s := a.starts[0]
		from := max(f.at.wall, s.at.wall)
		until := c.patience(from, t.owner, s.node)
		if until < c.end && c.disturbed(from-int64(c.cfg.Steady), until, t.owner, s.node) {
			until = c.patience(until+int64(c.cfg.Steady), t.owner, s.node) // the pool may list the worker as failed
		}

		inTime := func(o outcome) bool { return o.at.wall <= until }
		stopped := slices.ContainsFunc(slices.Concat(a.revoked, a.finished, a.killed), inTime)
		if !stopped && t.owner.ranThrough(a.offered.wall, until) && s.node.ranThrough(s.at.wall, until) {
			c.fail(4, t, a.n, []point{s.at, f.at}, "it goes on running on %s after the task has ended as %s", s.node.id, f.state)
		}
	}
}

// ranThrough reports whether one start of n has events before and after a period, in Unix nanoseconds.
func (n *node) ranThrough(from, to int64) bool {
	return slices.ContainsFunc(n.boots, func(b boot) bool { return b.first.wall <= from && b.last.wall > to })
}

// judgeLimit: the upper bound of I21. A killed owner may have lost the events that free an attempt, and a worker
// drops a call without telling its owner.
func (c *checker) judgeLimit(t *task) {
	if t.limit == 0 || t.ephemeral {
		return
	}

	var counted []point
	last := t.submitted
	for i := range t.attempts {
		a := &t.attempts[i]
		if !a.hasStarted() {
			continue
		}

		last = a.starts[0].at
		if !a.saved && !a.failure().is() && !a.wasInterrupted() {
			counted = append(counted, last)
		}
	}

	switch {
	case len(counted) <= t.limit:
	case t.owner.blind(t.submitted, last):
		c.report.Excused++
	default:
		c.fail(21, t, 0, counted, "it has %d attempts that count, and may have %d", len(counted), t.limit)
	}
}

// wasInterrupted reports whether a worker ended a because its agent stopped, or its host was taken back.
func (a *attempt) wasInterrupted() bool {
	return slices.ContainsFunc(a.finished, func(o outcome) bool { return o.why == tasks.Lost.String() })
}

// judgeEarlyEnd: the part of I21 about tasks that end although they may still succeed.
func (c *checker) judgeEarlyEnd(t *task, f *end) {
	unsuccessful := f.state == tasks.StateFailed || f.state == tasks.StateLost
	if !unsuccessful || f.found || t.stopping || t.atMostOnce || !t.owner.ranThrough(t.submitted.wall, f.at.wall) {
		return
	}

	unsaved, lastWasLost := 0, false
	for i := range t.attempts {
		a := &t.attempts[i]
		if !a.saved {
			unsaved++
		}
		if a.n == f.n {
			lastWasLost = a.lost.is() && len(a.received) == 0
		} else if a.runsOpenAt(f.at) {
			c.fail(21, t, a.n, []point{a.starts[0].at, f.at}, "the task ends as %s while this attempt runs", f.state)
		}
	}

	hasCheckpoint := unsaved < len(t.attempts)
	if f.state == tasks.StateLost && lastWasLost && hasCheckpoint && unsaved < t.limit {
		c.fail(21, t, f.n, []point{f.at}, "it is lost after %d attempts that count, and may have %d", unsaved, t.limit)
	}
}

// runsOpenAt reports whether a certainly ran at a point, and its owner had not closed it.
func (a *attempt) runsOpenAt(p point) bool {
	if !a.hasStarted() || a.lost.is() || a.closed.is() || !p.after(a.starts[0].at, 0) {
		return false
	}

	ends := slices.Concat(a.revoked, a.finished)
	return len(ends) > 0 && !slices.ContainsFunc(ends, func(o outcome) bool { return !o.at.after(p, 0) })
}
