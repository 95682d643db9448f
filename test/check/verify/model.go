package verify

import (
	"cmp"
	"math"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/history"
)

// place is a line of a history.
type place struct {
	file, line int32 // line counts from 1
}

func (p place) compare(q place) int {
	return cmp.Or(cmp.Compare(p.file, q.file), cmp.Compare(p.line, q.line))
}

// point is the place and time of an event. The zero value means that there was none.
type point struct {
	place
	mono, wall int64
	host       int32 // whose clock mono is
}

func (p point) is() bool { return p.line > 0 }

// after reports whether p is certainly more than slack later than q. Across hosts nothing is certain.
func (p point) after(q point, slack int64) bool {
	return p.is() && q.is() && p.host == q.host && p.mono-q.mono > slack
}

// node is the state of a node. Its events arrive in order.
type node struct {
	id      string
	boots   []boot
	durable bool    // it has used a journal
	owned   []*task // tasks whose ids it has returned

	// The fields below are of the current boot.
	slots   int
	inUse   int // slots of running attempts
	worst   int // highest inUse that was reported as a violation
	running map[attemptKey]running
	refuses map[tasks.ID]point // tasks that it refuses to run
	kinds   []tasks.Kind       // kinds that it runs; nil if unknown
}

type running struct {
	slots int
	at    point
}

type attemptKey struct {
	task tasks.ID
	n    uint32
}

type boot struct {
	name        string
	first, last point
	leaving     point // Stopping
	ended       bool  // Stopped; otherwise its last events may be missing
}

func (n *node) boot() *boot { return &n.boots[len(n.boots)-1] }

// blind reports whether events of the node between two points may be missing, because a start was
// killed.
func (n *node) blind(from, to point) bool {
	for i := range n.boots {
		b := &n.boots[i]
		if b.ended || !to.after(b.last, 0) && to.host == b.last.host {
			continue
		}
		if i+1 == len(n.boots) || !from.after(n.boots[i+1].first, 0) {
			return true
		}
	}
	return len(n.boots) == 0 // there is no history of it
}

// task has everything that is known about a task.
type task struct {
	id         tasks.ID
	owner      *node // nil while it is unknown
	kind       tasks.Kind
	spec       string
	bound      *node // the only worker that may run it, or nil
	atMostOnce bool
	ephemeral  bool
	hedge      bool
	limit      int  // of the attempts that count; 0 if unknown
	stopping   bool // its owner was asked to cancel it
	durable    bool // on disk
	endOnDisk  bool
	gone       bool // forgotten, or already reported as missing

	submitted point
	boot      int // number of the owner's boot when it was submitted
	recovered int // number of the owner's last boot that recovered it, from 1
	highest   uint32
	told      point // CancelledTold
	end       *end  // the first one
	answers   []end
	attempts  []attempt // by number
	runs      []run     // from the truth
}

type end struct {
	at    point
	state tasks.State
	hash  string
	why   string
	n     uint32
	found bool // from Recovered, which has no result
}

type attempt struct {
	n         uint32
	worker    *node  // that it was offered to
	spec      string // of its offer, if that is not the spec of the task
	journaled bool
	followed  bool  // a later attempt is on disk
	saved     bool  // it has replaced the best checkpoint
	closed    point // when the disk had that the task goes on without it
	boot      int   // number of the owner's boot when it was offered
	offered   point
	granted   point
	lost      point // when its owner gave it up
	revoked   []outcome
	starts    []start
	finished  []outcome
	received  []outcome
	killed    []outcome
}

type start struct {
	at   point
	node *node
	spec string
	void bool // the worker could not start it after all
}

type outcome struct {
	at   point
	node *node
	hash string
	why  string // of a result: its code, which is empty on success
}

func (o outcome) failed() bool { return o.why != "" }

// run is a process of a task, from the truth. Times are Unix nanoseconds, or 0 if unknown.
type run struct {
	n          uint32
	pid        int64
	start, end int64
}

// attempt returns the attempt with a number, and adds it if needed.
func (t *task) attempt(n uint32) *attempt {
	i, ok := slices.BinarySearchFunc(t.attempts, n, func(a attempt, n uint32) int { return cmp.Compare(a.n, n) })
	if !ok {
		t.attempts = slices.Insert(t.attempts, i, attempt{n: n})
	}
	return &t.attempts[i]
}

// window is the time of a fault or a restart, in Unix nanoseconds.
type window struct {
	what     history.What
	peer, to string // nodes; empty: all
	from, up int64  // up is math.MaxInt64 while the fault lasts
}

// restart is a window between the last event of a killed start and the first event of the next one.
const restart history.What = "restart"

// touches reports whether the window affects one of the nodes.
func (w *window) touches(nodes ...*node) bool {
	return w.peer == "" || slices.ContainsFunc(nodes, func(n *node) bool { return n != nil && (n.id == w.peer || n.id == w.to) })
}

// disturbed reports whether a fault or restart affected one of the nodes between two times.
func (c *checker) disturbed(from, to int64, nodes ...*node) bool {
	return slices.ContainsFunc(c.windows, func(w window) bool { return w.from <= to && w.up >= from && w.touches(nodes...) })
}

// patience returns how long a reaction may take that starts at from: Grace, and once more Grace after
// each fault or restart of the nodes meanwhile.
func (c *checker) patience(from int64, nodes ...*node) int64 {
	until := from + int64(c.cfg.Grace)
	for i := range c.windows { // sorted by from
		w := &c.windows[i]
		if w.from > until {
			break
		}
		if w.up < from || !w.touches(nodes...) {
			continue
		}
		if w.up == math.MaxInt64 {
			return w.up
		}
		until = max(until, w.up+int64(c.cfg.Grace))
	}
	return until
}
