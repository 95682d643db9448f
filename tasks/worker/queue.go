package worker

import (
	"cmp"
	"slices"
)

// queue has the attempts that wait for slots. The owners take turns, and then the masters of an owner. Attempts of one
// owner and master leave in the order in which they came. The caller bounds the length.
type queue struct {
	lanes []*lane // the first is next
	n     int     // attempts in all lanes
	needy int     // those that need resources

	// turns counts for each owner the attempts that have left the queue, see countTurn. A master sends the next attempt
	// only when one has ended, so lanes are often empty for a moment, and their order alone would favour the masters
	// with few owners.
	turns map[string]uint64
	turn  uint64 // the highest of them
}

// maxTurns bounds queue.turns. Beyond it, the queue forgets them all.
const maxTurns = 1024

// maxMissedTurns is how many turns an owner can make up for.
const maxMissedTurns = 4

// lane has the waiting attempts of one owner from one master.
type lane struct {
	owner, master string
	waiting       []*attempt
	told          holdersReport // see Worker.reportHolders
}

// ownerOf returns the name under which a takes turns. The tasks of an older master count as those of one owner.
func ownerOf(a *attempt) string { return cmp.Or(a.task.Owner, a.master) }

func (l *lane) isFor(a *attempt) bool { return l.master == a.master && l.owner == ownerOf(a) }

func (q *queue) len() int { return q.n }

func (q *queue) push(a *attempt) {
	q.n++
	q.needy += min(1, len(a.needs))

	for _, l := range q.lanes {
		if l.isFor(a) {
			l.waiting = append(l.waiting, a)
			return
		}
	}

	added := &lane{owner: ownerOf(a), master: a.master, waiting: []*attempt{a}}
	i := len(q.lanes)
	for i > 0 && q.turns[q.lanes[i-1].owner] > q.turns[added.owner] {
		i--
	}
	q.lanes = slices.Insert(q.lanes, i, added)
}

// pop removes and returns the next attempt. It returns nil if there is none, or if that attempt
// needs more than the free slots. Smaller attempts do not overtake it, since it could then wait
// for ever.
func (q *queue) pop(free int) *attempt {
	if q.n == 0 {
		return nil
	}

	a := q.lanes[0].waiting[0]
	if a.slots > free {
		return nil
	}
	q.take(a)
	return a
}

// take removes an attempt that starts. The other owners are next, and then the other masters of its owner.
func (q *queue) take(a *attempt) {
	q.remove(a)
	q.countTurn(ownerOf(a))

	if len(q.lanes) < 2 {
		return
	}
	if i := slices.IndexFunc(q.lanes, func(l *lane) bool { return l.isFor(a) }); i >= 0 {
		l := q.lanes[i]
		q.lanes = append(slices.Delete(q.lanes, i, i+1), l)
	}
	slices.SortStableFunc(q.lanes, func(l, o *lane) int { return cmp.Compare(q.turns[l.owner], q.turns[o.owner]) })
}

// countTurn counts a start for an owner. An owner misses turns while its master moves its attempts between workers, and
// makes up for them. An owner that is new, or further behind, continues level with the leading one.
func (q *queue) countTurn(owner string) {
	if q.turns == nil || len(q.turns) >= maxTurns {
		q.turns = map[string]uint64{}
	}

	turn, known := q.turns[owner]
	if !known || q.turn-turn > maxMissedTurns {
		turn = max(q.turn, 1) - 1
	}

	q.turns[owner] = turn + 1
	q.turn = max(q.turn, turn+1)
}

// each yields the attempts, lane by lane.
func (q *queue) each(yield func(*attempt) bool) {
	for _, l := range q.lanes {
		for _, a := range l.waiting {
			if !yield(a) {
				return
			}
		}
	}
}

func (q *queue) remove(a *attempt) {
	for i, l := range q.lanes {
		if !l.isFor(a) {
			continue
		}

		if j := slices.Index(l.waiting, a); j >= 0 {
			q.n--
			q.needy -= min(1, len(a.needs))
			copy(l.waiting[1:], l.waiting[:j]) // it is mostly the first of many
			l.waiting[0] = nil
			l.waiting = l.waiting[1:]
			if len(l.waiting) == 0 {
				q.lanes = slices.Delete(q.lanes, i, i+1)
			}
		}
		return
	}
}
