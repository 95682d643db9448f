package bus

import (
	"time"

	"github.com/scagent/scagent/membership/wake"
)

// A node that joins or returns may have missed every sender's head (its announcement of its newest
// events). In a large pool, senders send their heads to that node alone, because gossip would carry
// every sender's head to every member.

const (
	// maxGossipGreeting is the largest number of other nodes for which a head is repeated for a
	// newcomer by gossip, rather than sent to it directly.
	maxGossipGreeting = 32
	// maxGreets is how many newcomers get the head directly at a time. For more of them, gossip is cheaper.
	maxGreets = 64
)

// repeatHeadFor repeats the head of the log for a node that has joined or returned. It does not block.
func (b *Bus) repeatHeadFor(node string) {
	b.mu.Lock()
	isEmpty := len(b.log.items) == 0
	b.mu.Unlock()
	if isEmpty {
		return
	}

	if b.cfg.Count() <= maxGossipGreeting {
		b.newcomer.Send()
		return
	}
	if started := b.startGreeting(node); !started {
		b.newcomer.Send()
	}
}

// startGreeting starts a goroutine that sends the head directly to a node. It returns false if the
// Bus is closed or maxGreets greetings are already in progress.
func (b *Bus) startGreeting(node string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.ctx.Err() != nil {
		return false
	}
	if hasRoom := wake.TryPut(b.greets, struct{}{}); !hasRoom {
		return false
	}

	b.wg.Go(func() {
		defer func() { <-b.greets }()

		for _, pause := range headAgain {
			if !wake.Wait(b.ctx, time.After(pause)) {
				return
			}
			b.sendHead(false, []Peer{{ID: node}})
		}
	})
	return true
}
