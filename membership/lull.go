package membership

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/wake"
)

// memberlist starts a round of gossip five times a second, even if it has nothing to send. A Go
// ticker wakes the process only while a goroutine waits for it, so the delegate blocks an empty
// round until there may be news. This pause is called a lull. During a lull, the node wakes only
// for its own probe and to answer other nodes' probes, and periodic work shares the probe's wake-up
// (see Pool.UntilBeat).
//
// memberlist doesn't report when it queues news. However, every cause of news comes with one of
// these events, so each of them ends a lull:
//
//   - memberlist checks an announcement, from a packet, a push/pull or this node
//   - a member dies or leaves
//   - a probe gets no ack, which may lead to a suspicion
//   - a packet with a suspicion or a death report arrives
//   - this node queues a user message
//
// Probes and their acks continue during a lull, and carry queued news too. If a lull has begun by
// mistake, one of these packets ends it.

// newsDelay is how long memberlist is given to queue its news after an event that ends a lull.
const newsDelay = 500 * time.Millisecond

// compoundHeaderBytes is what memberlist reserves in each packet for the type and the number of its messages.
const compoundHeaderBytes = 2

// lull suspends the rounds of gossip while there is no news.
type lull struct {
	interval   time.Duration // between two rounds; constant
	emptyBytes int           // free space in a packet without messages; constant
	news       wake.Signal

	mu        sync.Mutex // guards notBefore
	notBefore time.Time  // the earliest start of the next lull
}

func newLull(c *memberlist.Config) *lull {
	return &lull{
		interval:   c.GossipInterval,
		emptyBytes: c.UDPBufferSize - len(guard.LabelHeader(c.Label)) - compoundHeaderBytes,
		news:       wake.New(),
	}
}

// end resumes the rounds. It does not block.
func (l *lull) end() { l.endFor(0) }

// endFor resumes the rounds of gossip, and keeps them running for at least d, because news may
// arise in that time.
func (l *lull) endFor(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if until := time.Now().Add(d + newsDelay); until.After(l.notBefore) {
		l.notBefore = until
	}
	l.news.Send()
}

func (l *lull) expectsNews() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Now().Before(l.notBefore)
}

// awaitNews blocks a round of gossip that has nothing to send, until there may be news and the next
// round is due.
func (l *lull) awaitNews(ctx context.Context) {
	if l.expectsNews() {
		return
	}

	began := time.Now()
	wake.Wait(ctx, l.news)

	// Resume on the original schedule of rounds. Otherwise all members would pass on the same news
	// at the same instant.
	wake.Wait(ctx, time.After(untilMultiple(began, l.interval)))
}

// noteMissedAck keeps gossip running after a probe got no ack, because a suspicion may follow. It
// is installed as memberlist's DisableTcpPingsForNode, the only callback between a missed ack and
// the suspicion, and never disables anything.
func (p *Pool) noteMissedAck(string) (disable bool) {
	longestProbe := time.Duration(p.gossip.AwarenessMaxMultiplier) * p.gossip.ProbeInterval
	p.lull.endFor(longestProbe)
	return false
}
