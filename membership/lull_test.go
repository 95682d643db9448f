package membership

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
)

// packetCounter counts how often memberlist fills a packet: for a round of gossip, a probe or an ack.
type packetCounter struct {
	memberlist.Delegate
	count *atomic.Int64
}

func (c packetCounter) GetBroadcasts(overhead, limit int) [][]byte {
	c.count.Add(1)
	return c.Delegate.GetBroadcasts(overhead, limit)
}

func TestIdlePoolPausesGossip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size, minutes = 5, 5

		l := newLab(t)
		var count atomic.Int64
		for i := range size {
			n := l.prepare(i, func(c *Config) { c.Seeds = []string{testIP(0)} })
			n.gossip.Delegate = packetCounter{n.gossip.Delegate, &count}
			n.start(t)
		}
		time.Sleep(time.Minute)

		count.Store(0)
		time.Sleep(minutes * time.Minute)

		// 60 probes, 60 acks, and about 16 rounds after push/pulls. Without lulls there are 300 rounds.
		if got := count.Load() / size / minutes; got < 115 || got > 155 {
			t.Errorf("an idle node fills %d packets a minute, want 115 to 155", got)
		}
	})
}

func TestNewsAfterLullLeavesWithNextRound(t *testing.T) {
	causes := map[string]func(*node){
		"broadcast":        func(n *node) { n.Broadcast([]byte("news")) },
		"latest broadcast": func(n *node) { n.BroadcastLatest([]byte("news")) },
		"metadata":         func(n *node) { n.SetAvailable(false, "") },
		"leave":            func(n *node) { go n.list.Leave(time.Second) },
		"accusation": func(n *node) {
			packet := n.transport.guard.DeadPacket(n.roster.self, testID(1)+".1", 100)
			n.transport.receive(packet, n.Others()[0].AddrPort)
		},
	}

	for name, cause := range causes {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newLab(t).pool(3, nil)[0]
				round := n.gossip.GossipInterval
				time.Sleep(n.UntilBeat(time.Minute) + round/2)
				before := n.transport.packetsOut.Load()

				cause(n)
				time.Sleep(round / 4)
				if sent := n.transport.packetsOut.Load() - before; sent > 0 {
					t.Errorf("%d packets before the next round, want none", sent)
				}

				time.Sleep(round / 2)
				if n.transport.packetsOut.Load() == before {
					t.Error("the next round has sent nothing")
				}
			})
		})
	}
}

func TestMissedAckEndsLullUntilTheSuspicion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		nodes := l.pool(4, nil) // in a smaller pool memberlist skips some probes
		n := nodes[0]
		time.Sleep(n.UntilBeat(time.Minute) - time.Millisecond)

		for _, other := range nodes[1:] {
			l.net.Cut(n.ip, other.ip)
		}
		time.Sleep(n.gossip.ProbeTimeout + 2*time.Millisecond)
		during(t, n.gossip.ProbeInterval, "gossip expects news", n.lull.expectsNews)
	})
}

func TestBeatFollowsOwnStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		early := l.start(0, nil)
		time.Sleep(300 * time.Millisecond)
		late := l.start(1, nil)

		if a, b := early.UntilBeat(time.Second), late.UntilBeat(time.Second); a != 700*time.Millisecond || b != time.Second {
			t.Errorf("UntilBeat(1s) = %v and %v, want 700ms and 1s", a, b)
		}
	})
}
