package limits

import (
	"cmp"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
)

// line is a queue of the tasks that have the same limits and the same placement.
type line struct {
	table   *Table
	key     lineKey
	gates   []*gate // one for each limit
	tickets int     // the number of waiting tasks and candidates
	waiting sorted[*Ticket]

	parkedAt   *gate // nil if no task waits
	parkedRank Rank
}

type lineKey struct {
	limits    string
	placement any
}

// closedGate returns a gate of l that doesn't admit a task of rank r, or nil if all of them do.
func (l *line) closedGate(r Rank, now time.Time) *gate {
	for _, g := range l.gates {
		if !g.admits(r, now) {
			return g
		}
	}
	return nil
}

// park makes l wait at a gate, ordered by the rank of its first task. If l has no waiting tasks,
// park only removes it from its current gate.
func (tb *Table) park(l *line, at *gate) {
	if old := l.parkedAt; old != nil {
		old.parked.remove(l.parkedRank)
		tb.touch(old.counter)
		l.parkedAt = nil
	}
	if len(l.waiting) == 0 {
		return
	}

	l.parkedAt = at
	l.parkedRank = l.waiting[0].rank
	at.parked.insert(l.parkedRank, l)
	tb.touch(at.counter)
}

// repark updates the place of l if its first task has changed.
func (l *line) repark() {
	isInPlace := l.parkedAt != nil && len(l.waiting) > 0 && l.waiting[0].rank == l.parkedRank
	if !isInPlace {
		l.table.park(l, cmp.Or(l.parkedAt, l.gates[0]))
	}
}

// Ticket represents a task in a Table. The task is either waiting in its line or, once Admit has
// returned it, a candidate for a worker.
type Ticket struct {
	Owner any // the caller's task

	line        *line
	rank        Rank
	isCandidate bool
}

// Enter adds a waiting task to the table and returns its ticket. limits must be a valid, non-empty
// tasks.Options.Limits. placement must be comparable, and equal for tasks that compete for the same
// workers.
func (tb *Table) Enter(owner any, limits string, placement any, r Rank) *Ticket {
	key := lineKey{limits, placement}
	l := tb.lines[key]
	if l == nil {
		l = &line{table: tb, key: key}
		tb.lines[key] = l

		parsed, _ := tasks.ParseLimits(limits)
		for _, limit := range parsed {
			if !slices.ContainsFunc(l.gates, func(g *gate) bool { return g.limit == limit }) {
				l.gates = append(l.gates, tb.counterOf(limit.Name).join(limit, placement))
			}
		}
	}

	t := &Ticket{Owner: owner, line: l, rank: r}
	l.tickets++
	l.waiting.insert(r, t)
	l.repark()
	return t
}

func (t *Ticket) becomeCandidate() {
	t.line.waiting.remove(t.rank)
	t.line.repark()

	t.isCandidate = true
	for _, g := range t.line.gates {
		g.candidates.insert(t.rank, t)
		t.line.table.touch(g.counter) // this task may have taken the last of its capacity
	}
}

// IsCandidate reports whether Admit has returned t.
func (t *Ticket) IsCandidate() bool { return t.isCandidate }

// FollowsCandidates reports whether t is the last of several candidates with its placement.
func (t *Ticket) FollowsCandidates() bool {
	all := t.line.gates[0].candidates
	return len(all) > 1 && all[len(all)-1].value == t
}

// Leave removes t from the table. It must be called once.
func (t *Ticket) Leave() {
	l := t.line
	if t.isCandidate {
		for _, g := range l.gates {
			g.candidates.remove(t.rank)
			l.table.touch(g.counter)
		}
	} else {
		l.waiting.remove(t.rank)
		l.repark()
	}

	l.tickets--
	if l.tickets > 0 {
		return
	}

	delete(l.table.lines, l.key)
	for _, g := range l.gates {
		g.leave()
		l.table.touch(g.counter)
	}
}

// Obstacle returns a limit of t that is full, or nil.
func (t *Ticket) Obstacle() *tasks.LimitUse {
	now := time.Now()
	for _, g := range t.line.gates {
		if g.room(now) <= 0 {
			return g.use(now)
		}
	}
	return nil
}

// Awaited returns the limit that a waiting task is blocked on. If none of its limits is full, it
// returns the one that earlier tasks are about to fill.
func (t *Ticket) Awaited() *tasks.LimitUse {
	return cmp.Or(t.Obstacle(), t.line.parkedAt.use(time.Now()))
}

func (g *gate) use(now time.Time) *tasks.LimitUse {
	use := &tasks.LimitUse{Limit: g.limit, Used: g.counter.used(g.limit, now)}

	// The rate allows another start once surplus+1 of the recent starts have expired.
	recent := g.counter.startsWithin(g.limit.Per, now)
	if surplus := use.Used - g.limit.N; surplus >= 0 && surplus < len(recent) {
		use.FreeAt = recent[surplus].at.Add(g.limit.Per).Round(0).UTC()
	}
	return use
}

// Rivals returns the candidates ahead of t that would be blocked if t started now, because t would
// take the last place under a shared limit. They are sorted by rank.
func (t *Ticket) Rivals() (rivals []*Ticket) {
	now := time.Now()
	for _, own := range t.line.gates {
		for _, g := range own.counter.gates {
			if len(g.candidates) == 0 || g.room(now) != 1 {
				continue
			}

			first := g.candidates[0].value
			if first.rank.isBefore(t.rank) && first.Obstacle() == nil {
				rivals = append(rivals, first)
			}
		}
	}

	slices.SortFunc(rivals, func(a, b *Ticket) int { return a.rank.compare(b.rank) })
	return slices.Compact(rivals)
}
