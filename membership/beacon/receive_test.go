package beacon

import (
	"bytes"
	"fmt"
	"log"
	"net/netip"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/membership"
)

// testReceiver is a receiver with the state that it uses.
type testReceiver struct {
	*receiver
	codec *codec
	mu    sync.Mutex // guards known, which delayed reports read
	known map[string]bool
	link  netip.Prefix
	log   bytes.Buffer
	heard []Heard // guarded by Beacon.mu
}

// newTestReceiver returns the receiver of node "me" with boot "5" on 10.0.0.0/24.
func newTestReceiver(t *testing.T, keys ...string) *testReceiver {
	t.Helper()
	l := &testReceiver{codec: testCodec(t, "default", keys...), known: map[string]bool{}, link: netip.MustParsePrefix("10.0.0.0/24")}
	cfg := Config{
		Cluster: "default", Node: "me", Boot: "5", Addr: netip.MustParseAddrPort("10.0.0.1:1"),
		Keys: l.codec.keys, Known: l.isKnown, OnStranger: func(h Heard) { l.heard = append(l.heard, h) },
		Logger: log.New(&l.log, "", 0),
	}
	b, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	l.receiver = newReceiver(b, func(ip netip.Addr) bool { return ip.IsLoopback() || l.link.Contains(ip) })
	return l
}

func (l *testReceiver) isKnown(node string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.known[node]
}

// announce delivers an announcement of node, with its source address as address.
func (l *testReceiver) announce(node, boot string, seq uint64) (pool bool) {
	return l.announceAt(node, boot, seq, "10.0.0.2:7", "10.0.0.2")
}

func (l *testReceiver) announceAt(node, boot string, seq uint64, addr, from string) bool {
	a := announcement{node: node, boot: boot, seq: seq, addr: netip.MustParseAddrPort(addr)}
	ip := netip.MustParseAddr(from)
	return l.receive(Packet{Data: l.codec.encode(&a), From: ip, TTL: 255, Local: ip.IsLoopback()}) == fromMember
}

// takeReports returns the strangers reported since the last call.
func (l *testReceiver) takeReports() []Heard {
	l.b.mu.Lock()
	defer l.b.mu.Unlock()
	all := l.heard
	l.heard = nil
	return all
}

func (l *testReceiver) expect(t *testing.T, want Stats) {
	t.Helper()
	if got := l.b.Stats(); got != want {
		t.Errorf("stats are %+v, want %+v", got, want)
	}
}

func TestOnlyStrangersAreReported(t *testing.T) {
	l := newTestReceiver(t)
	l.known["friend"] = true
	if l.announce("stranger", "1", 1) || !l.announce("friend", "1", 1) {
		t.Error("receive = true for a stranger or false for a member")
	}
	want := []Heard{{Node: "stranger", Addr: netip.MustParseAddrPort("10.0.0.2:7")}}
	if got := l.takeReports(); !reflect.DeepEqual(got, want) {
		t.Errorf("reported %+v, want %+v", got, want)
	}
	l.expect(t, Stats{Received: 2, Strangers: 1})
}

func TestRoutedPacketsAreDropped(t *testing.T) {
	for _, ttl := range []int{1, 64, 254} {
		l := newTestReceiver(t)
		l.receive(Packet{Data: l.codec.encode(&sample), From: netip.MustParseAddr("10.0.0.2"), TTL: ttl})
		l.expect(t, Stats{Received: 1, OffLink: 1})
	}
	l := newTestReceiver(t)
	l.announceAt("x", "1", 1, "8.8.8.8:1", "8.8.8.8") // a forged source
	l.expect(t, Stats{Received: 1, OffLink: 1})
	l.receive(Packet{Data: l.codec.encode(&sample), From: netip.MustParseAddr("10.0.0.2")}) // an unknown TTL counts as 255
	if len(l.takeReports()) != 1 {
		t.Error("a datagram without TTL was dropped")
	}
}

func TestDropsAreCountedByReason(t *testing.T) {
	l := newTestReceiver(t)
	from := netip.MustParseAddr("10.0.0.2")
	b := l.codec.encode(&sample)
	newer := bytes.Clone(b)
	newer[4] = 9
	for _, d := range [][]byte{nil, newer, testCodec(t, "other").encode(&sample), testCodec(t, "default", keyA).encode(&sample)} {
		l.receive(Packet{Data: d, From: from, TTL: 255})
	}
	l.expect(t, Stats{Received: 4, Malformed: 1, Version: 1, Foreign: 1, Unsigned: 1})
}

func TestOwnAnnouncementsAreIgnored(t *testing.T) {
	l := newTestReceiver(t)
	l.known["me"] = true
	if l.announce("me", "5", 1) || l.announce("me", "4", 9) {
		t.Error("receive = true for this node's own announcement")
	}
	l.expect(t, Stats{Received: 2, Echoed: 2})
	if l.log.Len() != 0 {
		t.Errorf("logged %q, want nothing", l.log.String())
	}
	l.announce("me", "6", 1)
	l.announce("me", "6", 2)
	l.expect(t, Stats{Received: 4, Echoed: 2, Conflicts: 2})
	if got := l.log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "[WARN] beacon: another agent is using this agent's ID") {
		t.Errorf("logged %q, want one warning", got)
	}
	if got := l.takeReports(); got != nil {
		t.Errorf("reported %+v, want nothing", got)
	}
}

func TestReplaysAreDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newTestReceiver(t)
		l.known["a"] = true
		for _, s := range []struct {
			boot string
			seq  uint64
			want bool
		}{
			{"2", 5, true},
			{"2", 5, false}, // a copy from another interface
			{"2", 4, false},
			{"1", 9, false}, // an older boot
			{"2", 6, true},
			{"3", 1, true},
			{"2", 7, false},
			{"10", 1, true},
		} {
			if got := l.announce("a", s.boot, s.seq); got != s.want {
				t.Errorf("receive(boot %s, seq %d) = %v, want %v", s.boot, s.seq, got, s.want)
			}
		}
		time.Sleep(nodeTTL)
		if !l.announce("a", "1", 1) {
			t.Error("an older boot was dropped although the newer one has been silent for a minute")
		}
	})
}

func TestStrangerIsReportedOncePerSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newTestReceiver(t)
		for i := range 20 { // 2 s
			l.announce("a", "1", uint64(i+1))
			time.Sleep(100 * time.Millisecond)
		}
		if got := l.takeReports(); len(got) != 2 {
			t.Errorf("reported %d times in 2 s, want 2", len(got))
		}
	})
}

func TestFloodOfStrangersIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newTestReceiver(t)
		l.known["friend"] = true
		reported := 0
		for i := range 50_000 { // 10,000 a second
			l.announce(fmt.Sprint("n", i), "1", 1)
			reported += len(l.takeReports())
			time.Sleep(100 * time.Microsecond)
		}
		if reported > strangersPerSecond*6+1 || reported < strangersPerSecond*5 {
			t.Errorf("%d strangers reported in 5 s, want about %d", reported, strangersPerSecond*6)
		}
		if n := l.nodes.Len(); n > reported {
			t.Errorf("%d nodes remembered, want no more than the %d reported", n, reported)
		}
		if !l.announce("friend", "1", 1) {
			t.Error("a member was not heard during the flood")
		}
	})
}

func TestNodeTableIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newTestReceiver(t)
		l.b.cfg.Known = func(string) bool { return true }
		for i := range maxRemembered + 100 {
			if !l.announce(fmt.Sprint("n", i), "1", 1) {
				t.Fatalf("member %d was not heard", i)
			}
		}
		if n := l.nodes.Len(); n != maxRemembered {
			t.Errorf("%d nodes remembered, want %d", n, maxRemembered)
		}
	})
}

func TestUnreachableAddressesAreNotReported(t *testing.T) {
	for _, c := range []struct{ name, addr, from, want string }{
		{"its source", "10.0.0.2:7", "10.0.0.2", "10.0.0.2:7"},
		{"another address on the link", "10.0.0.3:7", "10.0.0.2", "10.0.0.3:7"},
		{"off-link: source instead", "8.8.8.8:7", "10.0.0.2", "10.0.0.2:7"},
		{"loopback of another host", "127.0.0.1:7", "10.0.0.2", ""},
		{"loopback of this host", "127.0.0.1:7", "127.0.0.1", "127.0.0.1:7"},
		{"another loopback of this host", "127.0.0.2:7", "127.0.0.1", "127.0.0.2:7"},
		{"heard over IPv6 only", "10.0.0.3:7", "fe80::1%eth0", "10.0.0.3:7"},
		{"off-link, heard over IPv6 only", "8.8.8.8:7", "fe80::1%eth0", ""},
		{"link-local", "[fe80::1]:7", "fe80::1%eth0", "[fe80::1%eth0]:7"},
		{"another link-local address: source instead", "[fe80::2]:7", "fe80::1%eth0", "[fe80::1%eth0]:7"},
		{"link-local, heard over IPv4", "[fe80::2]:7", "10.0.0.2", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := newTestReceiver(t)
			l.announceAt("a", "1", 1, c.addr, c.from)
			got := l.takeReports()
			switch {
			case c.want == "":
				if len(got) != 0 {
					t.Errorf("reported %+v, want nothing", got)
				}
				l.expect(t, Stats{Received: 1, NoAddress: 1})
			case len(got) != 1 || got[0].Addr.String() != c.want:
				t.Errorf("reported %+v, want address %s", got, c.want)
			}
		})
	}
}

func TestAnyAddressIsAcceptedWithKeys(t *testing.T) {
	l := newTestReceiver(t, keyA)
	l.announceAt("a", "1", 1, "8.8.8.8:7", "100.64.0.9")
	if got := l.takeReports(); len(got) != 1 || got[0].Addr.String() != "8.8.8.8:7" {
		t.Errorf("reported %+v, want 8.8.8.8:7", got)
	}
}

func TestLargePoolDelaysReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newTestReceiver(t)
		l.b.cfg.Members = func() int { return 1 << 30 }
		for i := range 10 {
			l.announce(fmt.Sprint("n", i), "1", 1)
		}
		l.announce("n3", "1", 2)
		if got := l.takeReports(); len(got) != 0 {
			t.Fatalf("reported %+v at once, want a delay", got)
		}
		l.mu.Lock()
		for i := range 5 {
			l.known[fmt.Sprint("n", i)] = true // joined through gossip
		}
		l.mu.Unlock()
		time.Sleep(membership.MaxMembers * maxReportGap)
		synctest.Wait()
		if got := l.takeReports(); len(got) != 5 {
			t.Errorf("reported %d strangers, want the 5 that did not join", len(got))
		}
	})
}

func TestNoStrangerIsReportedAfterClose(t *testing.T) {
	l := newTestReceiver(t)
	l.b.Close()
	l.announce("stranger", "1", 1)
	if got := l.takeReports(); len(got) != 0 {
		t.Errorf("reported %+v after Close, want nothing", got)
	}
}
