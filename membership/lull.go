package membership

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/wake"
)

// memberlist starts a round of gossip five times a second, even if it has nothing to send. A Go ticker wakes the
// process only while a goroutine waits for it. So the delegate blocks an empty round until there may be news.
//
// memberlist does not report when it queues news. These events accompany all its causes, and end a lull:
//
//   - memberlist checks an announcement, from a packet, a push/pull or this node
//   - a member dies or leaves
//   - a probe gets no ack, which may lead to a suspicion
//   - a packet with an accusation arrives
//   - this node queues a user message
//
// Probes and their acks continue, and carry queued news too. Such a packet ends a lull that has begun by mistake.

// newsDelay is the time that memberlist gets from an event until the news is in its queue.
const newsDelay = 500 * time.Millisecond

// compoundHeaderBytes is what memberlist reserves in each packet for the type and the number of its messages.
const compoundHeaderBytes = 2

// lull suspends the rounds of gossip while there is no news.
type lull struct {
	interval   time.Duration // between two rounds; constant
	emptyBytes int           // the room in a packet without messages; constant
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

// endFor resumes the rounds for news that may arise within d.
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

// awaitNews blocks an empty round until a round with news may be due.
func (l *lull) awaitNews(ctx context.Context) {
	if l.expectsNews() {
		return
	}

	began := time.Now()
	wake.Wait(ctx, l.news)

	// The rounds keep their times. Otherwise all members would pass on the same news at the same instant.
	wake.Wait(ctx, time.After(untilMultiple(began, l.interval)))
}

// noteMissedAck is memberlist's DisableTcpPingsForNode, its only callback between a missed ack and the suspicion.
func (p *Pool) noteMissedAck(string) (disable bool) {
	longestProbe := time.Duration(p.gossip.AwarenessMaxMultiplier) * p.gossip.ProbeInterval
	p.lull.endFor(longestProbe)
	return false
}
