package limits

import (
	"slices"
	"sort"
	"time"

	"github.com/scagent/scagent/tasks"
)

// Start records that an attempt started, for the rate limits with one name.
type Start struct {
	// Rate gives the limit's name. Its N and Per say how many starts to remember under that name,
	// and for how long.
	Rate tasks.Limit
	At   time.Time
}

// counter tracks the running tasks and the recent starts under one limit name.
type counter struct {
	name  string
	gates []*gate

	holds    int
	running  int // holds that count against concurrency limits
	starting int // holds whose attempts may be about to start

	starts []storedStart // the oldest first
	most   int           // the largest N of the rates with this name
	window time.Duration // the longest duration of these rates

	alarm     time.Time // the time of the next review; zero if none is scheduled
	isChanged bool      // it is in Table.changed
	isReady   bool      // it is in Table.ready, at readyRank
	readyRank Rank
}

type storedStart struct {
	at time.Time
	id tasks.ID
}

func (c *counter) isUnused() bool { return len(c.gates)+c.holds+len(c.starts) == 0 }

// remember extends c's history of starts so that it is long enough for limit.
func (c *counter) remember(limit tasks.Limit) {
	if limit.Per > 0 {
		c.most = max(c.most, limit.N)
		c.window = max(c.window, limit.Per)
	}
}

// used returns how much of limit is in use, to be compared with limit.N. This is the number of
// running tasks or, for a rate, of recent and imminent starts.
func (c *counter) used(limit tasks.Limit, now time.Time) int {
	if limit.Per == 0 {
		return c.running
	}
	return c.starting + len(c.startsWithin(limit.Per, now))
}

func (c *counter) startsWithin(d time.Duration, now time.Time) []storedStart {
	first := sort.Search(len(c.starts), func(i int) bool { return now.Sub(c.starts[i].at) < d })
	return c.starts[first:]
}

func (c *counter) addStart(s storedStart) {
	i := len(c.starts)
	for i > 0 && c.starts[i-1].at.After(s.at) {
		i--
	}
	c.starts = slices.Insert(c.starts, i, s)
}

// removeStart removes a recent start, unless it has expired.
func (c *counter) removeStart(id tasks.ID, host Host) {
	for i, s := range slices.Backward(c.starts) {
		if s.id == id {
			c.starts = slices.Delete(c.starts, i, i+1)
			host.Forget(id)
			return
		}
	}
}

// expire forgets the starts that no known rate needs.
func (c *counter) expire(now time.Time, host Host) {
	for needed := min(c.most, len(c.startsWithin(c.window, now))); len(c.starts) > needed; {
		host.Forget(c.starts[0].id)
		c.starts = c.starts[1:]
	}
}

// nextExpiry returns the next time at which a start drops out of c's window, or out of the window
// of a waiting task's rate. It returns the zero time if c has no starts.
func (c *counter) nextExpiry(now time.Time) (next time.Time) {
	if len(c.starts) == 0 {
		return next
	}

	next = c.starts[0].at.Add(c.window)
	for _, g := range c.gates {
		if recent := c.startsWithin(g.limit.Per, now); len(recent) > 0 {
			if at := recent[0].at.Add(g.limit.Per); at.Before(next) {
				next = at
			}
		}
	}
	return next
}

// firstOpen returns the gate of c with the highest-ranked waiting task that it can admit, or nil if
// no gate can admit its first task.
func (c *counter) firstOpen(now time.Time) (first *gate) {
	for _, g := range c.gates {
		if len(g.parked) == 0 {
			continue
		}

		rank := g.parked[0].rank
		isFirst := first == nil || rank.isBefore(first.parked[0].rank)
		if isFirst && g.admits(rank, now) {
			first = g
		}
	}
	return first
}

// gate is where the tasks with one placement wait for one limit.
type gate struct {
	counter   *counter
	limit     tasks.Limit
	placement any

	lines      int           // the number of lines that use this gate
	parked     sorted[*line] // the lines waiting here, ordered by the rank of their first task
	candidates sorted[*Ticket]
}

// room returns how many more tasks the limit lets start now. It may be negative.
func (g *gate) room(now time.Time) int { return g.limit.N - g.counter.used(g.limit, now) }

// admits reports whether the limit still has capacity for a task of rank r after the candidates
// that are ahead of it.
func (g *gate) admits(r Rank, now time.Time) bool {
	ahead, _ := g.candidates.search(r)
	return ahead < g.room(now)
}

// join registers a line with c's gate for the given limit and placement, and returns that gate. It
// creates the gate if necessary.
func (c *counter) join(limit tasks.Limit, placement any) *gate {
	i := slices.IndexFunc(c.gates, func(g *gate) bool { return g.limit == limit && g.placement == placement })
	if i < 0 {
		i = len(c.gates)
		c.gates = append(c.gates, &gate{counter: c, limit: limit, placement: placement})
		c.remember(limit)
	}

	c.gates[i].lines++
	return c.gates[i]
}

// leave unregisters a line from g, and removes g from its counter when no line uses it.
func (g *gate) leave() {
	g.lines--
	if c := g.counter; g.lines == 0 {
		c.gates = slices.DeleteFunc(c.gates, func(o *gate) bool { return o == g })
	}
}
