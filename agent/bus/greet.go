package bus

import (
	"time"

	"github.com/scagent/scagent/membership/wake"
)

// A node that joins or returns may lack the heads of all senders. In a large pool they send them to that node alone.
// Gossip would carry the head of each sender to each member.

const (
	// maxGossipGreeting is the largest number of other nodes among which gossip repeats a head for a newcomer.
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

// startGreeting starts to send the head to a node, and reports whether it has.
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
