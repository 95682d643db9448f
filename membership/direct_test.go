package membership

import (
	"encoding/json"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// starPool starts a pool in which no member can pass on the news of the sender. memberlist itself sends it to only four
// of the eight.
func starPool(l *lab) (sender *node, others []*node) {
	nodes := l.pool(maxDirectPool, nil)
	time.Sleep(5 * time.Second)

	others = nodes[1:]
	for i, a := range others {
		for _, b := range others[:i] {
			l.net.Cut(a.ip, b.ip)
		}
	}
	return nodes[0], others
}

func TestChangeReachesEachMemberOfASmallPoolDirectly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		sender, others := starPool(newLab(t))

		const data = `{"gpu":true}`
		if err := sender.SetDocument(Document{Data: json.RawMessage(data)}); err != nil {
			t.Fatal(err)
		}

		lacksChange := func(n *node) bool {
			m, _ := n.Member(sender.config.ID)
			return string(m.Document.Data) != data
		}
		within(t, time.Second, "all members have the change", func() bool { return !slices.ContainsFunc(others, lacksChange) })
	})
}

func TestLeaveReachesEachMemberOfASmallPoolDirectly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		sender, others := starPool(newLab(t))
		if err := sender.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}

		listsSender := func(n *node) bool { return n.status(sender.config.ID) != Left }
		within(t, 100*time.Millisecond, "all members list it as left", func() bool { return !slices.ContainsFunc(others, listsSender) })
	})
}
