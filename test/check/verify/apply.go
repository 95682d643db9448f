package verify

import (
	"math"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/test/check/histories"
)

// apply records an event of n, and checks what the history of n alone decides.
func (c *checker) apply(n *node, e *history.Event) {
	switch e.Name {
	case history.Stopping:
		if b := n.boot(); !b.leaving.is() {
			b.leaving = c.at
		}
	case history.Stopped:
		c.stopped(n)
	case history.MemberDown:
		c.downs = append(c.downs, down{c.at, n, c.node(e.Peer), e.What})
	case histories.Deliver:
		c.deliver(e)
	case histories.Fault:
		c.report.Faults++
		up := int64(math.MaxInt64)
		if e.What == histories.Kill {
			up = e.Wall
		}
		c.windows = append(c.windows, window{e.What, e.Peer, e.To, e.Wall, up})
	case histories.FaultOver:
		for i := range c.windows {
			if w := &c.windows[i]; w.what == e.What && w.peer == e.Peer && w.to == e.To && w.up == math.MaxInt64 {
				w.up = e.Wall
			}
		}
	case histories.Leftover:
		c.fail(18, nil, 0, c.here(), "%s %q was left on %s", e.What, e.Why, e.Peer)
	case histories.Swept:
		c.report.Sought++
	case history.JournalOn:
		c.journalOn(n)
	case history.Recovered:
		for _, id := range e.Tasks {
			c.recovered(n, c.task(id), e)
		}
	case history.Forgotten:
		for _, id := range e.Tasks {
			c.task(id).gone = true
		}
	case history.Submit:
		c.asked(n, e)
	case history.Submitted:
		c.submitted(n, e)
	case history.Targets:
		f := c.fanOut(e.Run)
		f.targets, f.at = e.Workers, c.at
	case history.Journaled:
		c.journaled(c.task(e.Task), e)
	case history.Offered, history.Granted, history.ResultReceived, history.ResultAcked, history.Ended, history.CancelledTold, history.Answered,
		history.LeaseLost, history.Reattached, history.Silent, history.Saved, history.Cancel:
		c.applyOwner(n, c.task(e.Task), e)
	case history.Rejected, history.Started, history.Finished, histories.Killed, history.Revoked:
		c.applyWorker(n, c.task(e.Task), e)
	}
}

func (c *checker) here() []point { return []point{c.at} }

// applyOwner records an event of the owner of t.
func (c *checker) applyOwner(n *node, t *task, e *history.Event) {
	switch e.Name {
	case history.Offered:
		c.offered(n, t, e)
	case history.Granted:
		if a := t.attempt(e.N); !a.granted.is() { // a grant can be repeated
			a.granted = c.at
		}
	case history.LeaseLost:
		c.report.LeasesLost++
		if e.What == history.ByOwner {
			t.attempt(e.N).lost = c.at
		}
	case history.Reattached:
		if a := t.attempt(e.N); a.boot < len(n.boots) && !a.closed.is() { // a restart undoes a loss that is not on disk
			a.lost = point{}
		}
	case history.Silent:
		c.report.Silences++
	case history.Saved:
		t.attempt(e.N).saved = true
	case history.Cancel:
		t.stopping = true
	case history.ResultReceived:
		a := t.attempt(e.N)
		a.received = append(a.received, outcome{c.at, c.node(e.Worker), e.Hash, e.Why})
	case history.ResultAcked:
		c.acked(n, t, e)
	case history.Ended:
		c.ended(n, t, end{at: c.at, state: e.State, hash: e.Hash, why: e.Why, n: e.N})
	case history.CancelledTold:
		if !t.told.is() {
			t.told = c.at
		}
	case history.Answered:
		c.answered(n, t, e)
	}
}

// applyWorker records an event of a worker of t.
func (c *checker) applyWorker(n *node, t *task, e *history.Event) {
	a := t.attempt(e.N)
	o := outcome{at: c.at, node: n, hash: e.Hash, why: e.Why}
	switch e.Name {
	case history.Rejected:
		if e.Why == tasks.Refused.String() {
			n.refuses[e.Task] = c.at
		}
	case history.Started:
		c.report.Starts++
		a.starts = append(a.starts, start{at: c.at, node: n, spec: e.Spec})
		c.started(n, t, e)
	case history.Finished:
		n.release(e)
		if !slices.ContainsFunc(a.starts, func(s start) bool { return s.node == n }) {
			c.fail(6, t, e.N, c.here(), "it has finished on %s and never started there", n.id)
		}
		a.finished = append(a.finished, o)
		if i := len(a.starts) - 1; e.Why == tasks.Busy.String() && i >= 0 && a.starts[i].node == n {
			a.starts[i].void = true
		}
	case histories.Killed:
		n.release(e)
		a.killed = append(a.killed, o)
	case history.Revoked:
		a.revoked = append(a.revoked, o)
	}
}

// release frees the slots of an attempt.
func (n *node) release(e *history.Event) {
	key := attemptKey{e.Task, e.N}
	n.inUse -= n.running[key].slots
	delete(n.running, key)
}

// started checks whether an attempt may start on n, and occupies its slots.
func (c *checker) started(n *node, t *task, e *history.Event) {
	if p, ok := n.refuses[e.Task]; ok {
		c.fail(14, t, e.N, []point{p, c.at}, "it runs on %s, which had refused it", n.id)
	}
	if e.Kind != "" && len(n.kinds) > 0 && !slices.Contains(n.kinds, e.Kind) {
		c.fail(14, t, e.N, []point{n.boot().first, c.at}, "a task of kind %s runs on %s, which only allows %v", e.Kind, n.id, n.kinds)
	}
	key := attemptKey{e.Task, e.N}
	n.inUse += e.Slots - n.running[key].slots
	if n.inUse > max(n.slots, n.worst) { // reported only when it gets worse
		n.worst = n.inUse
		at := c.here()
		for _, r := range n.running {
			at = append(at, r.at)
		}
		c.fail(13, t, e.N, at, "%s runs attempts on %d slots and has %d", n.id, n.inUse, n.slots)
	}
	n.running[key] = running{e.Slots, c.at}
}

// stopped checks that no attempt runs on a worker that has stopped.
func (c *checker) stopped(n *node) {
	n.boot().ended = true
	for k, r := range n.running {
		c.fail(18, c.tasks[k.task], k.n, []point{r.at, c.at}, "%s has stopped and the attempt has no end", n.id)
	}
}
