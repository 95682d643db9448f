package schedule

import (
	"cmp"
	"iter"
)

// maxCompared is the most workers that pick compares exhaustively. If there are more, and only
// their load matters to the task, it compares two random ones, which spreads the load nearly as well
// (Mitzenmacher, "The Power of Two Choices", 2001).
const maxCompared = 16

// pick returns the worker for t, or nil if none has room. Lone tasks use placeLone instead.
func (s *Scheduler) pick(t *Task) (best *Worker) {
	c := t.Class
	left := len(c.ready)
	hasPreference := c.prefer != nil || c.prefersWarm() || c.key.prefersMounts || c.isNested()
	if left > maxCompared && !hasPreference {
		left = 2
	}

	for w := range s.readyFor(t) {
		best = c.better(w, best)
		if left--; left == 0 {
			break
		}
	}
	return best
}

// readyFor yields the workers that may run t and have room for it, in random order. It removes workers
// without room from Class.ready, so that each is checked only once.
func (s *Scheduler) readyFor(t *Task) iter.Seq[*Worker] {
	return func(yield func(*Worker) bool) {
		c := t.Class
		for i := len(c.ready) - 1; i >= 0; i-- {
			c.swapReady(i, s.Random.IntN(i+1))
			w := c.ready[i]
			if !s.isOpenFor(w, c) || !w.hasRoom(c) {
				c.unready(w)
				continue
			}

			if s.mayRun(t, w) && !yield(w) {
				return
			}
		}
	}
}

// better returns w if tasks of c prefer it to best, or if best is nil. Otherwise it returns best.
func (c *Class) better(w, best *Worker) *Worker {
	if best == nil || c.compare(w, best, true) > 0 {
		return w
	}
	return best
}

// compare is positive if tasks of c prefer w to o, negative if they prefer o, and 0 for a tie.
func (c *Class) compare(w, o *Worker, countsMounts bool) int {
	if a, b := c.startRank(w), c.startRank(o); a != b {
		return a - b
	}
	if a, b := c.Score(w), c.Score(o); a != b {
		return cmp.Compare(a, b)
	}
	if a, b := c.mountRank(w), c.mountRank(o); a != b && countsMounts {
		return a - b
	}
	if c.prefersWarm() && c.warmthOf(w) != c.warmthOf(o) {
		return cmp.Compare(c.warmthOf(w), c.warmthOf(o))
	}

	if c.key.lone {
		return cmp.Compare(o.loadWith(c), w.loadWith(c))
	}
	return cmp.Compare(o.load(), w.load())
}
