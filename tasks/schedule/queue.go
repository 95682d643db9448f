package schedule

import (
	"cmp"
	"iter"
	"slices"
)

// list is a doubly linked list of tasks. A task is in at most one list: a queue's, or its worker's.
type list struct {
	first, last *Task
	n           int
	bytes       int // the total size of the tasks' specs
}

// insert adds t behind another task or, if that is nil, at the front.
func (l *list) insert(t, behind *Task) {
	t.prev = behind
	if behind == nil {
		t.next = l.first
		l.first = t
	} else {
		t.next = behind.next
		behind.next = t
	}

	if t.next == nil {
		l.last = t
	} else {
		t.next.prev = t
	}

	l.n++
	l.bytes += len(t.Spec)
}

func (l *list) remove(t *Task) {
	if t.prev == nil {
		l.first = t.next
	} else {
		t.prev.next = t.next
	}

	if t.next == nil {
		l.last = t.prev
	} else {
		t.next.prev = t.prev
	}

	t.prev = nil
	t.next = nil
	l.n--
	l.bytes -= len(t.Spec)
}

// each ranges over the tasks. The loop may remove the current one.
func (l *list) each() iter.Seq[*Task] {
	return func(yield func(*Task) bool) {
		for t := l.first; t != nil; {
			next := t.next
			if !yield(t) {
				return
			}
			t = next
		}
	}
}

// queue orders tasks by priority, then by owner, and then by age. Only a worker's queue can contain
// tasks of several owners.
type queue struct {
	levels []level // the highest priority last; none is empty
	n      int
}

// level is the part of a queue with the tasks of one priority and owner.
type level struct {
	priority int
	owner    string
	list
}

// maxPassed limits how far a returning task searches for its position in a queue. The limit keeps
// the cost low when a worker is lost and thousands of tasks return at once.
const maxPassed = 1000

// find returns the index at which the level of t is or would be, and whether it is there.
func (q *queue) find(t *Task) (int, bool) {
	if len(q.levels) == 1 { // the usual case
		if l := &q.levels[0]; l.priority == t.rank() && l.owner == t.Class.key.owner {
			return 0, true
		}
	}

	return slices.BinarySearchFunc(q.levels, t, func(l level, t *Task) int {
		return cmp.Or(cmp.Compare(l.priority, t.rank()), cmp.Compare(l.owner, t.Class.key.owner))
	})
}

// lastOlderThan returns the task behind which t belongs by its age, or nil for the front. It passes at most maxPassed tasks.
func (l *list) lastOlderThan(t *Task) (last *Task) {
	passed := 0
	for o := l.first; o != nil && passed < maxPassed; o = o.next {
		if o.ID.Compare(t.ID) >= 0 {
			break
		}
		last = o
		passed++
	}
	return last
}

// add adds t behind all tasks of its priority or, if it was in the queue before, at the place that its age gives it.
func (q *queue) add(t *Task, again bool) {
	i, there := q.find(t)
	if !there {
		q.levels = slices.Insert(q.levels, i, level{priority: t.rank(), owner: t.Class.key.owner})
	}

	l := &q.levels[i]
	behind := l.last
	if again {
		behind = l.lastOlderThan(t)
	}

	l.insert(t, behind)
	t.place = inQueue
	q.n++
}

func (q *queue) remove(t *Task) {
	i, _ := q.find(t)
	q.levels[i].remove(t)
	if q.levels[i].n == 0 {
		q.levels = slices.Delete(q.levels, i, i+1)
	}
	t.place = elsewhere
	q.n--
}

// first returns the first task, or nil.
func (q *queue) first() *Task {
	if q.n == 0 {
		return nil
	}
	return q.levels[len(q.levels)-1].first
}

// leaders yields the first task of each owner that has tasks of the highest priority.
func (q *queue) leaders(yield func(*Task) bool) {
	top := len(q.levels) - 1
	for i := top; i >= 0 && q.levels[i].priority == q.levels[top].priority; i-- {
		if !yield(q.levels[i].first) {
			return
		}
	}
}

// leads reports whether t is its owner's first task at the highest priority in q.
func (q *queue) leads(t *Task) bool {
	for leader := range q.leaders {
		if leader == t {
			return true
		}
	}
	return false
}

// each ranges over the tasks in order. The loop may remove the current one.
func (q *queue) each() iter.Seq[*Task] {
	return func(yield func(*Task) bool) {
		for i := len(q.levels) - 1; i >= 0; i-- {
			for t := range q.levels[i].each() {
				if !yield(t) {
					return
				}
			}
		}
	}
}
