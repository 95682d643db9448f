package worker

import "slices"

// queue holds the attempts that are waiting for slots. Owners are served in the order given by
// their fair-share accounts, and the masters of one owner take turns. Attempts from the same owner
// and master are ordered by priority, and then by arrival. The caller limits the length of the
// queue.
type queue struct {
	lanes    []*lane  // after sort, the first is next
	n        int      // attempts in all lanes
	needy    int      // how many of them need resources
	nested   int      // how many of them are calls made by a function
	claimant *attempt // the attempt for which slots are being saved up; see claim
	accounts accounts
}

// lane holds the queued attempts of one owner from one master.
type lane struct {
	account *account
	master  string
	waiting []*attempt
	told    holdersReport // the last report that Worker.reportHolders sent to master
}

func (l *lane) isFor(a *attempt) bool { return l.account == a.account && l.master == a.master }

// insert adds a behind all attempts with at least its priority.
func (l *lane) insert(a *attempt) {
	i := len(l.waiting)
	for i > 0 && l.waiting[i-1].priority < a.priority {
		i--
	}
	l.waiting = slices.Insert(l.waiting, i, a)
}

func (q *queue) len() int { return q.n }

func (q *queue) push(a *attempt) {
	q.n++
	q.needy += min(1, len(a.needs))
	q.nested += min(1, a.task.Depth)
	a.account.attempts++

	for _, l := range q.lanes {
		if l.isFor(a) {
			l.insert(a)
			return
		}
	}
	q.lanes = append(q.lanes, &lane{account: a.account, master: a.master, waiting: []*attempt{a}})
}

// sort orders the lanes for the next free slot.
func (q *queue) sort() {
	if len(q.lanes) < 2 {
		return
	}

	slices.SortStableFunc(q.lanes, func(l, o *lane) int {
		switch q.claimant {
		case l.waiting[0]:
			return -1
		case o.waiting[0]:
			return 1
		}
		return q.accounts.compare(l.account, o.account)
	})
}

// claim keeps a at the front of the queue if some slots are free, but too few for it. Otherwise the
// owners whose slots are freed for a would move ahead of it again, and a could wait forever.
func (q *queue) claim(a *attempt, free int) {
	if free > 0 {
		q.claimant = a
	}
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
		q.claim(a, free)
		return nil
	}
	q.take(a)
	return a
}

// take removes an attempt that is about to start. Its lane moves to the back, so that lanes of
// equal rank take turns.
func (q *queue) take(a *attempt) {
	q.remove(a)

	if len(q.lanes) < 2 {
		return
	}
	if i := slices.IndexFunc(q.lanes, func(l *lane) bool { return l.isFor(a) }); i >= 0 {
		l := q.lanes[i]
		q.lanes = append(slices.Delete(q.lanes, i, i+1), l)
	}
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
	if q.claimant == a {
		q.claimant = nil
	}

	for i, l := range q.lanes {
		if !l.isFor(a) {
			continue
		}

		if j := slices.Index(l.waiting, a); j >= 0 {
			q.n--
			q.needy -= min(1, len(a.needs))
			q.nested -= min(1, a.task.Depth)
			a.account.attempts--
			copy(l.waiting[1:], l.waiting[:j]) // shift the front, since a is usually the first of many
			l.waiting[0] = nil
			l.waiting = l.waiting[1:]
			if len(l.waiting) == 0 {
				q.lanes = slices.Delete(q.lanes, i, i+1)
			}
		}
		return
	}
}
