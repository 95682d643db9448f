package membership

import (
	"bytes"
	"errors"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// censor is a socket that loses the received packets which contain a text, while the text is set.
type censor struct {
	net.PacketConn
	text atomic.Pointer[string]
}

func (c *censor) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		n, from, err := c.PacketConn.ReadFrom(b)
		text := c.text.Load()
		if err != nil || text == nil || !bytes.Contains(b[:n], []byte(*text)) {
			return n, from, err
		}
	}
}

// poolWithCensor starts a settled pool whose last node has a censor. Periodic push/pulls are an hour apart.
func poolWithCensor(t *testing.T, l *lab, count int, edit func(*Config)) ([]*node, *censor) {
	socket := new(censor)
	nodes := make([]*node, count)
	for i := range nodes {
		nodes[i] = l.prepare(i, func(c *Config) {
			c.Seeds = []string{testIP(0)}
			if i == count-1 && edit != nil {
				edit(c)
			}
		})
		nodes[i].gossip.PushPullInterval = time.Hour
	}

	last := nodes[count-1]
	socket.PacketConn = last.config.Packets
	last.config.Packets = socket
	for _, n := range nodes {
		n.start(t)
	}

	within(t, 10*time.Second, "all nodes see each other", func() bool { return allSee(nodes, count) })
	time.Sleep(10 * time.Second)
	return nodes, socket
}

func TestNodeThatMissedAllGossipOfAJoinCatchesUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const count = 5
		l := newLab(t)
		nodes, socket := poolWithCensor(t, l, count, nil)
		deaf := nodes[count-1]

		id := testID(count)
		socket.text.Store(&id)
		l.net.Firewall(deaf.ip) // the new node cannot begin a push/pull with it either
		l.start(count, func(c *Config) { c.Seeds = []string{testIP(0)} })

		within(t, 5*time.Second, "the node sees the new one", func() bool { return deaf.status(id) == Alive })
	})
}

func TestLastingDifferenceOfListsCausesFewPushPulls(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const count = 4
		l := newLab(t)
		nodes, _ := poolWithCensor(t, l, count, func(c *Config) {
			c.Allow = func(a netip.Addr) error {
				if a.String() == testIP(count) {
					return errors.New("not allowed")
				}
				return nil
			}
		})
		strict := nodes[count-1]
		before := strict.Stats().Joins

		l.start(count, func(c *Config) { c.Seeds = []string{testIP(0)} })
		time.Sleep(5 * futilePauses.Max)

		// After futileSyncs, the pause doubles up to its limit.
		if got := strict.Stats().Joins - before; got < 1 || got > 11 {
			t.Errorf("%d push/pulls in %v; want 1 to 11", got, 5*futilePauses.Max)
		}
	})
}

func TestRoundOfComparisonsAsksDifferentMembers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := newLab(t).pool(syncAgreements+1, nil)
		s := syncer{pool: nodes[0].Pool}

		for round := range 20 {
			asked := map[string]bool{}
			for range syncAgreements {
				asked[s.nextMember().ID] = true
			}
			if len(asked) != syncAgreements {
				t.Fatalf("round %d asked %d members; want %d", round, len(asked), syncAgreements)
			}
		}
	})
}

func TestNodeThatMissedAllGossipOfAChangeCatchesUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const count = 5
		nodes, socket := poolWithCensor(t, newLab(t), count, nil)
		deaf := nodes[count-1]

		reason := "disk-full"
		socket.text.Store(&reason)
		nodes[0].SetAvailable(false, reason)

		within(t, 6*time.Second, "the node sees the change", func() bool {
			m, _ := deaf.Member(testID(0))
			return m.Reason == reason
		})
	})
}

func TestChangesThatGossipDeliversCauseNoPushPull(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes, _ := poolWithCensor(t, newLab(t), 5, nil)
		pushPulls := func() (sum uint64) {
			for _, n := range nodes {
				sum += n.joins.Load()
			}
			return sum
		}
		before := pushPulls()

		for i := range 20 {
			nodes[i%len(nodes)].SetSlots(10 + i)
			time.Sleep(1500 * time.Millisecond)
		}

		if got := pushPulls() - before; got > 0 {
			t.Errorf("%d push/pulls; want none", got)
		}
	})
}
