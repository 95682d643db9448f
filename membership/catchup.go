package membership

import (
	"time"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/backoff"
)

// Gossip is random, so now and then all announcements of a new process miss one node. That node sees no join, and its
// syncer stays idle. The acks of its ordinary probes show the gap, though, because each carries a census.

const (
	// catchUpIntervals is the time that gossip gets to close a gap, in units of syncInterval.
	catchUpIntervals = 4
)

// futilePauses follow push/pulls that have changed nothing. The lists of two nodes can differ for good, because one
// rejects an address.
var futilePauses = backoff.Pauses{First: time.Second, Max: time.Minute}

// mayExceed reports whether a node with this census may know a process that a node with the other one does not.
func (c census) mayExceed(other census) bool { return c != other && c.count >= other.count }

// noteCensus passes a member to syncLoop if its census shows a gap in this node's list. A busy loop ignores it.
func (p *Pool) noteCensus(id string, theirs census) {
	if own, _ := p.tally.current(); theirs.mayExceed(own) {
		wake.TryPut(p.memberAhead, id)
	}
}

// catchUp closes the gaps in the member list that acks show.
type catchUp struct {
	pool *Pool

	futile    census        // the own census at the last push/pull that has changed nothing
	rest      time.Duration // the pause after it
	restUntil time.Time
}

// with performs a push/pull with a member if that member stays ahead of this node.
func (c *catchUp) with(id string) {
	p := c.pool
	own, _ := p.tally.current()
	resting := own == c.futile && time.Now().Before(c.restUntil)
	if resting {
		return
	}

	m, known := p.Member(id)
	if !known {
		return
	}
	if lasts := p.gapLasts(&m, own); !lasts {
		return
	}

	p.pushPull(guard.Name(m.ID, m.Boot), GossipAddr(m.ID)) // failures are counted; a later ack shows the gap again
	if after, _ := p.tally.current(); after == own {
		c.beginRest(own)
	}
}

// beginRest starts the pause after a push/pull that has left the own census as it was.
func (c *catchUp) beginRest(own census) {
	if own != c.futile {
		c.futile = own
		c.rest = 0
	}

	c.rest = futilePauses.Next(c.rest)
	c.restUntil = time.Now().Add(c.rest)
}

// gapLasts gives gossip some time. It reports whether the own census is unchanged then, and the member still ahead.
func (p *Pool) gapLasts(m *Member, own census) bool {
	p.pauseIfOverloaded()
	if awake := p.sleep(backoff.Jitter(catchUpIntervals * p.syncInterval())); !awake {
		return false
	}
	if now, _ := p.tally.current(); now != own {
		return false
	}

	theirs, known := p.askCensus(m)
	return known && theirs.mayExceed(own)
}
