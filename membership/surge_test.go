package membership

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/test/harness/suite"
)

// costs returns the push/pulls that the nodes have started and the packets that they have received, as means.
func costs(nodes []*node) (joins, packets float64) {
	for _, n := range nodes {
		s := n.Stats()
		joins += float64(s.Joins+s.JoinErrors) / float64(len(nodes))
		packets += float64(s.PacketsIn) / float64(len(nodes))
	}
	return joins, packets
}

func TestCommonStartIsCheap(t *testing.T) {
	t.Parallel()
	const count = 64
	for name, gap := range map[string]time.Duration{"at once": 0, "one after the other": 50 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			suite.ThoroughUnless(t, gap == 0)
			synctest.Test(t, func(t *testing.T) {
				l := newLab(t)
				l.net.SetDelay(200 * time.Microsecond)
				nodes := make([]*node, count)
				for i := range nodes {
					nodes[i] = l.start(i, func(c *Config) { c.Seeds = []string{testIP(0)} })
					time.Sleep(gap)
				}

				took := within(t, 10*time.Second, "all nodes see each other", func() bool { return allSee(nodes, count) })
				time.Sleep(5 * time.Second)
				joins, packets := costs(nodes)
				t.Logf("complete after %v; a node has started %.1f push/pulls and received %.0f packets", took, joins, packets)
				if joins > 4 || packets > 110 {
					t.Error("want at most 4 push/pulls and 110 packets")
				}
			})
		})
	}
}

func TestSurgeLimitsOnlyTheFirstAnnouncementOfAProcess(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSurge()
		for i := range surgeBurst + 3 {
			s.add(testID(i), false)
		}
		limited := testID(surgeBurst)
		refuting := testID(surgeBurst + 1)
		changed := testID(surgeBurst + 2)
		s.allow(refuting, 0)
		s.release(changed)

		for name, want := range map[string]int{testID(0): 12, limited: surgeRepeats, refuting: 12, changed: 12} {
			sent := 0
			for range 12 {
				if s.allow(name, 1) {
					sent++
				}
			}
			if sent != want {
				t.Errorf("%s: %d announcements sent, want %d", name, sent, want)
			}
		}

		time.Sleep(2 * surgeMemory)
		if s.active() {
			t.Error("the surge has not ended")
		}
	})
}

// Packets are lost, so the nodes get neither gossip nor a census. The same holds for the census of older versions.
func TestListsAreCompletedWithoutCensus(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		l.net.SetLoss(1, 1)
		l.start(0, nil)
		first := l.start(1, func(c *Config) { c.Seeds = []string{testIP(0)} })
		time.Sleep(time.Millisecond)
		last := l.start(2, func(c *Config) { c.Seeds = []string{testIP(0)} })

		within(t, 10*time.Second, "the first node sees the last one", func() bool { return first.status(last.config.ID) == Alive })
	})
}

func TestLongListOfSeedsCausesFewJoins(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const count = 12
		l := newLab(t)
		var addrs []netip.AddrPort
		var seeds []string
		for _, n := range l.pool(count, nil) {
			addrs = append(addrs, n.config.Advertise)
			seeds = append(seeds, n.ip)
		}

		n := l.start(count, nil)
		if answered, err := n.joinGradually(t.Context(), addrs); answered != joinBatch {
			t.Errorf("joinGradually = %d, %v; want %d", answered, err, joinBatch)
		}

		n = l.start(count+1, func(c *Config) { c.Seeds = seeds })
		time.Sleep(5 * time.Second)
		if joins := n.Stats().Joins; joins >= count {
			t.Errorf("%d push/pulls for %d seeds, want fewer", joins, count)
		}
	})
}

func TestSurgeLastsUntilJoinsPause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSurge()
		for i := range surgeBurst + 1 {
			s.add(testID(i), false)
		}

		time.Sleep(surgeGap - time.Millisecond)
		s.add("soon", false)
		time.Sleep(surgeGap)
		s.add("late", false)
		s.add("overloaded", true)

		for name, want := range map[string]bool{"soon": true, "late": false, "overloaded": true} {
			if limited := s.limited[name] != nil; limited != want {
				t.Errorf("%s: limited is %v; want %v", name, limited, want)
			}
		}
	})
}
