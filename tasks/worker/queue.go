package worker

import "slices"

// queue has the attempts that wait for slots. The masters take turns. Attempts of one master
// leave in the order in which they came. The caller bounds the length.
type queue struct {
	masters []*masterQueue // one for each master with waiting attempts; the first is next
	n       int            // attempts of all masters
	needy   int            // those that need resources
}

type masterQueue struct {
	master  string
	waiting []*attempt
}

func (q *queue) len() int { return q.n }

func (q *queue) push(a *attempt) {
	q.n++
	q.needy += min(1, len(a.needs))

	for _, l := range q.masters {
		if l.master == a.master {
			l.waiting = append(l.waiting, a)
			return
		}
	}
	q.masters = append(q.masters, &masterQueue{master: a.master, waiting: []*attempt{a}})
}

// pop removes and returns the next attempt. It returns nil if there is none, or if that attempt
// needs more than the free slots. Smaller attempts do not overtake it, since it could then wait
// for ever.
func (q *queue) pop(free int) *attempt {
	if q.n == 0 {
		return nil
	}

	a := q.masters[0].waiting[0]
	if a.slots > free {
		return nil
	}
	q.take(a)
	return a
}

// take removes an attempt that starts. The other masters are next.
func (q *queue) take(a *attempt) {
	q.remove(a)
	if i := slices.IndexFunc(q.masters, func(l *masterQueue) bool { return l.master == a.master }); i >= 0 {
		l := q.masters[i]
		q.masters = append(slices.Delete(q.masters, i, i+1), l)
	}
}

// each yields the attempts, master by master.
func (q *queue) each(yield func(*attempt) bool) {
	for _, l := range q.masters {
		for _, a := range l.waiting {
			if !yield(a) {
				return
			}
		}
	}
}

func (q *queue) remove(a *attempt) {
	for i, l := range q.masters {
		if l.master != a.master {
			continue
		}

		if j := slices.Index(l.waiting, a); j >= 0 {
			q.n--
			q.needy -= min(1, len(a.needs))
			copy(l.waiting[1:], l.waiting[:j]) // it is mostly the first of many
			l.waiting[0] = nil
			l.waiting = l.waiting[1:]
			if len(l.waiting) == 0 {
				q.masters = slices.Delete(q.masters, i, i+1)
			}
		}
		return
	}
}
