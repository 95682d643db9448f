package membership

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/test/harness/suite"
)

func TestParseSeed(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		in   string
		want seed // text equals in
	}{
		{"10.0.0.7", seed{host: "10.0.0.7", port: 44201}},
		{"10.0.0.7:99", seed{host: "10.0.0.7", port: 99}},
		{"::1", seed{host: "::1", port: 44201}},
		{"[::1]", seed{host: "::1", port: 44201}},
		{"[2001:db8::7]:80", seed{host: "2001:db8::7", port: 80}},
		{"tracker.example", seed{host: "tracker.example", port: 44201}},
		{"tracker:1", seed{host: "tracker", port: 1}},
		{"srv:_scagent._tcp.example.com", seed{kind: seedSRV, host: "_scagent._tcp.example.com", port: 44201}},
		{"http://tracker:80/x", seed{kind: seedURL, port: 44201}},
		{"https://tracker", seed{kind: seedURL, port: 44201}},
	} {
		c.want.text = c.in
		if got, err := parseSeed(c.in); err != nil || got != c.want {
			t.Errorf("parseSeed(%q) = %+v, %v; want %+v", c.in, got, err, c.want)
		}
	}
	for _, in := range []string{"", " ", ":1", "a:", "a:0", "a:65536", "a:-1", "a:b", "a b", "a/b", "srv:", "srv:a/b", "ftp://x", "http://",
		"fe80::1%eth0", "[fe80::1%eth0]:1", "1:2:3", "user@host", "a\nb"} {
		if got, err := parseSeed(in); err == nil || !strings.Contains(err.Error(), fmt.Sprintf("invalid address %q", in)) {
			t.Errorf("parseSeed(%q) = %+v, %v; want an error that quotes it", in, got, err)
		}
	}
}

// fakeResolver implements Resolver.
type fakeResolver struct {
	mu     sync.Mutex // guards hosts
	hosts  map[string][]netip.Addr
	srv    map[string][]*net.SRV
	asked  atomic.Int32
	silent atomic.Bool
}

var errNoHost = errors.New("no such host")

func (z *fakeResolver) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	z.asked.Add(1)
	z.mu.Lock()
	defer z.mu.Unlock()
	if a := z.hosts[host]; a != nil && !z.silent.Load() {
		return a, nil
	}
	return nil, errNoHost
}

func (z *fakeResolver) LookupSRV(_ context.Context, _, _, name string) (string, []*net.SRV, error) {
	if r := z.srv[name]; r != nil {
		return name, r, nil
	}
	return "", nil, errNoHost
}

func TestSeedForms(t *testing.T) {
	t.Parallel()
	z := &fakeResolver{
		hosts: map[string][]netip.Addr{
			"one.example":  {netip.MustParseAddr(testIP(0))},
			"many.example": {netip.MustParseAddr("10.0.99.1"), netip.MustParseAddr(testIP(0)), netip.MustParseAddr("10.0.99.2")},
		},
		srv: map[string][]*net.SRV{"_scagent._tcp.example": {{Target: "one.example.", Port: DefaultPort}}},
	}
	for _, s := range []string{"one.example", "many.example:44201", "srv:_scagent._tcp.example", "http://tracker.example", testIP(0) + ":44201"} {
		t.Run(s, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLab(t)
				l.start(0, nil)
				n := l.start(1, func(c *Config) {
					c.Seeds, c.Resolver = []string{s}, z
					c.Hosts = func(_ context.Context, url string) ([]string, error) {
						if url != s {
							t.Errorf("asked for %q", url)
						}
						return []string{"one.example", "srv:never", "::bad::"}, nil
					}
				})
				within(t, time.Second, "joined", func() bool { return n.present() == 2 })
			})
		})
	}
}

func TestSeedThatStartsLater(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		z := &fakeResolver{hosts: map[string][]netip.Addr{"late.example": {netip.MustParseAddr(testIP(0))}}}
		z.silent.Store(true)
		n := l.start(1, func(c *Config) { c.Seeds, c.Resolver = []string{"late.example"}, z })
		time.Sleep(time.Hour)
		if got := z.asked.Load(); got < 100 || got > 300 {
			t.Errorf("%d attempts in an hour, want one in 15s to 30s", got)
		}
		z.silent.Store(false)
		l.start(0, nil)
		within(t, 31*time.Second, "joined", func() bool { return n.present() == 2 })
		before := z.asked.Load()
		time.Sleep(10 * time.Minute)
		if asked := z.asked.Load() - before; asked < 5 || asked > 20 {
			t.Errorf("%d lookups in 10 minutes after the seed had answered, want one a minute", asked)
		}
	})
}

// A seed whose members are all rejected is retried with backoff.
func TestSeedWithRejectedMembersIsRetried(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		z := &fakeResolver{hosts: map[string][]netip.Addr{"strange.example": {netip.MustParseAddr(testIP(0))}}}
		l.start(0, nil)
		n := l.start(1, func(c *Config) {
			c.Seeds, c.Resolver, c.Allow = []string{"strange.example"}, z, allowOnly(testIP(1))
		})
		time.Sleep(time.Hour)
		if got := z.asked.Load(); got < 100 || got > 300 || n.present() != 1 {
			t.Errorf("%d attempts in an hour, and %d members; want one in 15s to 30s, and only itself", got, n.present())
		}
	})
}

// A name may have addresses of hosts that never met, and may change.
func TestSeedsAreResolvedAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		z := &fakeResolver{hosts: map[string][]netip.Addr{"seeds.example": {netip.MustParseAddr(testIP(0))}}}
		withSeeds := func(c *Config) { c.Seeds, c.Resolver = []string{"seeds.example"}, z }
		l.start(0, nil)
		n := l.start(1, withSeeds)
		within(t, 5*time.Second, "joined", func() bool { return n.present() == 2 })
		l.start(2, nil)
		other := l.start(3, func(c *Config) { c.Seeds = []string{testIP(2)} })
		within(t, 5*time.Second, "the others form a pool", func() bool { return other.present() == 2 })
		z.mu.Lock()
		z.hosts["seeds.example"] = []netip.Addr{netip.MustParseAddr(testIP(0)), netip.MustParseAddr(testIP(2))}
		z.mu.Unlock()
		within(t, 2*time.Minute, "one pool", func() bool { return n.present() == 4 && other.present() == 4 })
	})
}

func TestSeedsAreRetriedWhenAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		a := l.start(0, nil)
		// RejoinTTL is short, so that the node cannot return through its peers.
		n := l.start(1, func(c *Config) { c.Seeds, c.RejoinTTL = []string{testIP(0)}, time.Second })
		within(t, time.Second, "joined", func() bool { return n.present() == 2 })
		a.host.Kill()
		a.Close()
		within(t, time.Minute, "alone", func() bool { return n.present() == 1 })
		time.Sleep(5 * time.Minute)
		l.start(0, func(c *Config) { c.Boot = "2" })
		within(t, 31*time.Second, "joined again", func() bool { return n.present() == 2 })
	})
}

func TestJoin(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		a, b := l.start(0, nil), l.start(1, nil)
		began := time.Now()
		l.net.Cut(testIP(0), testIP(7)) // the second address exists but does not answer
		l.net.Host(testIP(7))
		n, err := a.Join(t.Context(), testIP(7), testIP(1), testIP(0))
		if n != 1 || err != nil || time.Since(began) > 5500*time.Millisecond {
			t.Errorf("Join = %d, %v after %v; want 1 within 5s", n, err, time.Since(began))
		}
		within(t, time.Second, "joined", func() bool { return b.present() == 2 })
		if n, err := a.Join(t.Context(), testIP(7)); n != 0 || err == nil {
			t.Errorf("Join without a reachable node = %d, %v", n, err)
		}
		if _, err := a.Join(t.Context(), "a b"); err == nil {
			t.Error("Join of an invalid address = nil")
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began = time.Now()
		if _, err := a.Join(ctx, testIP(7)); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != time.Second {
			t.Errorf("Join until ctx ends = %v after %v", err, time.Since(began))
		}
	})
}

// A pool that was partitioned for an hour reunites within 30 s after the partition heals.
func TestPartitionHeals(t *testing.T) {
	t.Parallel()
	for _, cut := range []time.Duration{20 * time.Second, suite.Amount(10*time.Minute, time.Hour)} {
		t.Run(cut.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLab(t)
				const count = 6
				nodes := l.pool(count, nil)
				for i := range count / 2 {
					for j := count / 2; j < count; j++ {
						l.net.Cut(testIP(i), testIP(j))
					}
				}
				time.Sleep(cut)
				if cut > time.Minute && !allSee(nodes, count/2) {
					t.Fatal("a half still lists members of the other as present")
				}
				l.net.HealAll()
				took := within(t, 30*time.Second, "one pool", func() bool { return allSee(nodes, count) })
				t.Logf("took %v", took)
				during(t, time.Minute, "it stays one pool", func() bool { return allSee(nodes, count) })
			})
		})
	}
}

func TestPeersFile(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "peers.json")
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		nodes := l.pool(4, func(i int, c *Config) {
			if i == 3 {
				c.PeersFile = file
			}
		})
		time.Sleep(5 * time.Second)
		text, err := os.ReadFile(file)
		if err != nil || strings.Count(string(text), `"id"`) != 3 {
			t.Fatalf("peers file = %s, %v; want 3 peers", text, err)
		}
		nodes[1].Leave(t.Context())
		nodes[1].Close()
		time.Sleep(5 * time.Second)
		if text, _ := os.ReadFile(file); strings.Contains(string(text), testID(1)) {
			t.Errorf("peers file has the member that left: %s", text)
		}
		nodes[3].host.Kill()
		nodes[3].Close()
		again := l.start(3, func(c *Config) { c.Boot, c.PeersFile = "2", file }) // no seeds
		within(t, 2*time.Second, "it rejoins its pool", func() bool { return again.present() == 3 })
	})
}

// A node finds its pool again after a power cut, even if nothing has changed in the pool for
// longer than RejoinTTL.
func TestPeersFileIsUsedAfterLongQuiet(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "peers.json")
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		nodes := l.pool(2, func(i int, c *Config) {
			if c.RejoinTTL = 10 * time.Minute; i == 1 {
				c.PeersFile = file
			}
		})
		time.Sleep(time.Hour)
		text, err := os.ReadFile(file) // a power cut does not save the file, unlike Close
		if err != nil {
			t.Fatal(err)
		}
		for _, n := range nodes {
			n.host.Kill()
			n.Close()
		}
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
		l.start(0, func(c *Config) { c.Boot = "2" })
		again := l.start(1, func(c *Config) { c.Boot, c.PeersFile, c.RejoinTTL = "2", file, 10*time.Minute })
		within(t, 30*time.Second, "it rejoins its pool", func() bool { return again.present() == 2 })
	})
}

func TestInvalidPeersFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, content := range map[string]string{
		"empty":   "",
		"no json": "{{{",
		"version": `{"version":9}`,
		"entries": `{"version":1,"peers":[{"id":"x","addr":"10.0.0.1:1"},{"id":"` + testID(5) + `","addr":"0.0.0.0:0"}]}`,
	} {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		ps := newPeers(&Config{ID: testID(1), PeersFile: file, WriteFile: os.WriteFile, RejoinTTL: time.Hour})
		if err := ps.load(); (err == nil) != (name == "entries") {
			t.Errorf("%s: load = %v", name, err)
		}
		if len(ps.byID) != 0 {
			t.Errorf("%s: peers = %v, want none", name, ps.byID)
		}
		if err := ps.save(); err != nil {
			t.Errorf("%s: save = %v", name, err)
		}
	}
}

// Each round tries some absent peer, regardless of backoff. Peers that are absent for too
// long are forgotten.
func TestAbsentPeers(t *testing.T) {
	t.Parallel()
	ps := newPeers(&Config{RejoinTTL: 72 * time.Hour})
	now := time.Now()
	for i := range 5 {
		ps.byID[testID(i)] = &peer{addrs: []netip.AddrPort{netip.MustParseAddrPort(fmt.Sprintf("10.0.0.%d:1", i+1))}, seen: now}
	}
	tries := make(map[netip.AddrPort]int)
	for d := time.Duration(0); d < 71*time.Hour; d += rejoinInterval {
		addrs := ps.nextTargets(rejoinPeers, nil, now.Add(d))
		if len(addrs) == 0 || len(addrs) > rejoinPeers {
			t.Fatalf("after %v: targets %v", d, addrs)
		}
		for _, a := range addrs {
			tries[a]++
		}
	}
	if len(tries) != 5 {
		t.Errorf("targets %v, want all five", tries)
	}
	here := map[netip.AddrPort]bool{netip.MustParseAddrPort("10.0.0.1:1"): true}
	for range 100 {
		for _, a := range ps.nextTargets(5, here, now.Add(71*time.Hour)) {
			if a.String() == "10.0.0.1:1" {
				t.Fatal("a target is the address of a present member")
			}
		}
	}
	if got := ps.nextTargets(5, nil, now.Add(73*time.Hour)); got != nil || len(ps.byID) != 0 {
		t.Errorf("after 73h: targets %v, peers %v", got, ps.byID)
	}
}
