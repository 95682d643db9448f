package verify

import (
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/test/check/histories"
)

// client is a reader of a feed.
type client struct {
	next uint64
	at   point
}

// deliver: I20.
func (c *checker) deliver(e *history.Event) {
	cl := c.clients[e.Client]
	if cl == nil {
		cl = &client{}
		c.clients[e.Client] = cl
	} else if want := cl.next; e.Seq < want || e.Seq > want && e.Why != histories.WhyMissed {
		what := "a gap"
		if e.Seq < want {
			what = "a repetition"
		}
		c.fail(20, nil, 0, []point{cl.at, c.at}, "client %q got event %d after %d: %s, without a notice", e.Client, e.Seq, want-1, what)
	}
	cl.next, cl.at = e.Seq+1, c.at
}

// down is a report that a member is down.
type down struct {
	at         point
	by, member *node
	what       history.What
}

// judgePool: I19.
func (c *checker) judgePool() {
	steady := int64(c.cfg.Steady)
	for _, d := range c.downs {
		if d.what != history.MemberFailed {
			continue
		}
		c.report.MembersFailed++
		if !d.member.steady(d.at, steady) || !d.by.steady(d.at, steady) {
			continue
		}
		loss, other := false, false
		for i := range c.windows {
			w := &c.windows[i]
			if w.from <= d.at.wall && w.up >= d.at.wall-steady && w.touches(d.by, d.member) {
				loss = loss || w.what == histories.Loss
				other = other || w.what != histories.Loss
			}
		}
		switch {
		case other:
		case loss:
			c.report.FalselyFailed++
		default:
			c.fail(19, nil, 0, []point{d.at}, "%s reports %s as failed, which was up and reachable for %v", d.by.id, d.member.id, c.cfg.Steady)
		}
	}
}

// steady reports whether a node was certainly up for a time before p.
func (n *node) steady(p point, long int64) bool {
	return slices.ContainsFunc(n.boots, func(b boot) bool {
		end := b.last
		if b.leaving.is() {
			end = b.leaving
		}
		return b.first.host == p.host && p.mono-b.first.mono >= long && !p.after(end, 0)
	})
}

// judgeFanOut: I14 for runs for several workers.
func (c *checker) judgeFanOut() {
	var runs []*fanOut
	for _, f := range c.runs {
		if f.at.is() { // otherwise its targets are unknown
			runs = append(runs, f)
		}
	}
	slices.SortFunc(runs, func(a, b *fanOut) int { return a.at.compare(b.at.place) })
	for _, f := range runs {
		var has []string
		at := []point{f.at}
		var owner *node
		for _, t := range f.tasks {
			has = append(has, t.bound.id)
			at = append(at, t.submitted)
			owner = t.owner
		}
		slices.Sort(has)
		want := slices.Sorted(slices.Values(f.targets))
		later := f.at
		later.mono++
		switch {
		case slices.Equal(has, want):
		case owner == nil || owner.blind(f.at, later) && len(has) < len(want):
			c.report.Excused++ // the owner was killed while it returned the ids
		default:
			c.fail(14, nil, 0, at, "a run for %s has tasks for %s", strings.Join(want, " "), strings.Join(has, " "))
		}
	}
}
