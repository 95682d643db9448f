package membership

import (
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/membership/internal/guard"
)

// kill stops a node without Leave and waits until the others list it as failed.
func kill(t *testing.T, dead *node, others ...*node) {
	t.Helper()
	dead.host.Kill()
	dead.Close()
	within(t, 30*time.Second, "it failed", func() bool { return allList(others, dead.config.ID, Failed) })
}

func allList(nodes []*node, id string, want Status) bool {
	return !slices.ContainsFunc(nodes, func(n *node) bool { return n.status(id) != want })
}

func TestForceLeaveRemovesFromAllLists(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		nodes := l.pool(4, nil)
		if _, err := nodes[0].ForceLeave("n003"); !errors.Is(err, ErrPresent) || !strings.Contains(err.Error(), `"scagent leave" on its host`) {
			t.Errorf("ForceLeave of a live member = %v, want ErrPresent", err)
		}
		if _, err := nodes[0].ForceLeave("nobody"); !errors.Is(err, ErrUnknownMember) {
			t.Errorf("ForceLeave of an unknown id = %v, want ErrUnknownMember", err)
		}
		kill(t, nodes[3], nodes[:3]...)
		if m, err := nodes[0].ForceLeave("n003"); err != nil || m.ID != testID(3) || m.Status != Failed {
			t.Fatalf("ForceLeave = %+v, %v", m, err)
		}
		if s := nodes[0].status(testID(3)); s != "unknown" {
			t.Errorf("right after ForceLeave the member is listed as %s", s)
		}
		within(t, 3*time.Second, "no node lists it", func() bool { return allList(nodes[:3], testID(3), "unknown") })
		nodes[1].mu.Lock()
		last := nodes[1].events[len(nodes[1].events)-1]
		nodes[1].mu.Unlock()
		if last.Member.ID != testID(3) || last.Type != MemberUpdate || last.Member.Status != Left {
			t.Errorf("last event on another node = %s of %s, %s; want an update with status left", last.Type, last.Member.Name, last.Member.Status)
		}
		during(t, 5*time.Minute, "it stays removed", func() bool { return allList(nodes[:3], testID(3), "unknown") })

		again := l.start(3, func(c *Config) { c.Boot, c.Seeds = "2", []string{testIP(1)} })
		within(t, 10*time.Second, "it is listed again after its return", func() bool { return allList(nodes[:3], testID(3), Alive) && again.present() == 4 })
	})
}

func TestForceLeaveListsIDsOfAmbiguousName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		nodes := l.pool(4, func(i int, c *Config) {
			if i > 0 {
				c.Name = "same"
			}
		})
		kill(t, nodes[3], nodes[:3]...)
		kill(t, nodes[2], nodes[:2]...)
		_, err := nodes[0].ForceLeave("same")
		if !errors.Is(err, ErrAmbiguous) || !strings.Contains(err.Error(), testID(2)) || !strings.Contains(err.Error(), testID(3)) || strings.Contains(err.Error(), testID(1)) {
			t.Errorf("ForceLeave of an ambiguous name = %v, want the ids of the failed members", err)
		}
		if _, err := nodes[0].ForceLeave(testID(2)); err != nil {
			t.Errorf("ForceLeave by id = %v", err)
		}
		if m, err := nodes[0].ForceLeave("same"); err != nil || m.ID != testID(3) {
			t.Errorf("ForceLeave of the only failed member with the name = %s, %v", m.ID, err)
		}
		if _, err := nodes[0].ForceLeave("same"); !errors.Is(err, ErrPresent) {
			t.Errorf("ForceLeave of the live member = %v, want ErrPresent", err)
		}
	})
}

// The message of ForceLeave is gossiped only once.
func TestPartitionedMembersLearnOfRemovalByPushPull(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		nodes := l.pool(4, nil)
		kill(t, nodes[3], nodes[:3]...)
		for _, n := range nodes[:2] {
			l.net.Cut(n.ip, nodes[2].ip)
		}
		within(t, time.Minute, "the others list it as failed", func() bool { return allList(nodes[:2], testID(2), Failed) })
		if _, err := nodes[0].ForceLeave("n003"); err != nil {
			t.Fatal(err)
		}
		during(t, time.Minute, "the partitioned node still lists it", func() bool { return nodes[2].status(testID(3)) == Failed })
		for _, n := range nodes[:2] {
			l.net.Heal(n.ip, nodes[2].ip)
		}
		within(t, 2*time.Minute, "it learns of the removal", func() bool { return nodes[2].status(testID(3)) == "unknown" && nodes[2].present() == 3 })
	})
}

func TestFailedMemberIsRetriedAfterItLeavesTheList(t *testing.T) {
	t.Parallel()
	if c := DefaultConfig(); c.FailedTTL != time.Hour || c.RejoinTTL != 72*time.Hour {
		t.Errorf("FailedTTL = %v, RejoinTTL = %v; want 1h and 72h", c.FailedTTL, c.RejoinTTL)
	}
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		nodes := l.pool(2, func(_ int, c *Config) { c.FailedTTL, c.RejoinTTL = 5*time.Minute, time.Hour })
		kill(t, nodes[1], nodes[0])
		during(t, 4*time.Minute, "it is listed", func() bool { return nodes[0].status(testID(1)) == Failed })
		within(t, 2*time.Minute, "it leaves the list", func() bool { return nodes[0].status(testID(1)) == "unknown" })
		time.Sleep(20 * time.Minute)
		// It has neither seeds nor peers, so only the other node can restore the connection.
		l.start(1, func(c *Config) { c.Boot = "2" })
		within(t, 10*time.Minute, "it is a member again", func() bool { return nodes[0].status(testID(1)) == Alive })
	})
}

func TestStaleGossipDoesNotRestoreRemovedMember(t *testing.T) {
	t.Parallel()
	now, m := time.Now(), goldenMetas()["digest.hex"]
	name := guard.Name(testID(1), "1")
	for _, c := range []struct {
		name  string
		alive time.Duration
		want  bool
	}{{"alive again only until gossip reports its death", 10 * time.Second, false}, {"alive again for an hour", time.Hour, true}} {
		r := newRoster(guard.Name(testID(9), "1"))
		r.markAlive(name, m, now)
		r.markDead(name, now)
		r.markRemoved(name, now)
		if p := r.find(name); p.listed() || !slices.Equal(r.removed(), []string{name}) {
			t.Errorf("%s: listed after its removal; removed() = %q", c.name, r.removed())
		}
		r.markAlive(name, m, now.Add(time.Minute))
		if p := r.find(name); !p.listed() || len(r.removed()) > 0 {
			t.Errorf("%s: alive but not listed; removed() = %q", c.name, r.removed())
		}
		r.markDead(name, now.Add(time.Minute+c.alive))
		if p := r.find(name); p.listed() != c.want {
			t.Errorf("%s: listed after its second death = %t, want %t", c.name, p.listed(), c.want)
		}
	}
}

func TestPushPullUserStateFormat(t *testing.T) {
	t.Parallel()
	names := []string{guard.Name(testID(1), "1"), guard.Name(testID(2), "zz")}
	const golden = "01" + "003b" +
		"1c" + "61616161616161616161616161616161616161616161616161622e31" +
		"1d" + "61616161616161616161616161616161616161616161616161632e7a7a"
	b := encodeRemoved(names)
	if got := hex.EncodeToString(b); got != golden {
		t.Errorf("encodeRemoved = %s, want %s", got, golden)
	}
	later := append([]byte{9, 0, 2, 'h', 'i'}, b...)
	if got, ok := decodeRemoved(later); !ok || !slices.Equal(got, names) {
		t.Errorf("decodeRemoved with an unknown section = %q, %t", got, ok)
	}
	for n := 1; n < len(b); n++ {
		if got, ok := decodeRemoved(b[:n]); ok {
			t.Errorf("decodeRemoved of %d of %d bytes = %q", n, len(b), got)
		}
	}
	many := make([]string, 10*maxRemoved)
	for i := range many {
		many[i] = guard.Name(testID(i), "1234567890")
	}
	if got, ok := decodeRemoved(encodeRemoved(many)); !ok || len(got) != maxRemoved {
		t.Errorf("encoded %[2]d of %[1]d removed members, want %[3]d", len(many), len(got), maxRemoved)
	}
}

func FuzzRemoved(f *testing.F) {
	f.Add(encodeRemoved([]string{guard.Name(testID(1), "1")}))
	f.Fuzz(func(t *testing.T, b []byte) {
		names, ok := decodeRemoved(b)
		if again, same := decodeRemoved(encodeRemoved(names)); ok && (!same || !slices.Equal(again, names)) {
			t.Errorf("%x decodes to %q, and after encoding to %q", b, names, again)
		}
	})
}
