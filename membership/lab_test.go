package membership

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/test/harness/bounds"
)

// lab is a network in memory with its nodes, for use in one synctest bubble.
type lab struct {
	t   *testing.T
	net *memnet.Network
}

// afterShutdown is how long memberlist's goroutines may outlive it. There is no way to wait for
// them, and some end only with the current probe.
const afterShutdown = time.Minute

func newLab(t *testing.T) *lab {
	t.Helper()
	t.Cleanup(func() { time.Sleep(afterShutdown) }) // runs last, in the bubble
	return &lab{t: t, net: memnet.New()}
}

// node is a Pool on the lab's network, with its events and messages.
type node struct {
	*Pool
	ip   string
	host *memnet.Host

	mu       sync.Mutex
	events   []Event
	messages []string
}

func (n *node) on(e Event) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.events = append(n.events, e)
}

// seenEvents returns the events about other nodes so far, as "type name".
func (n *node) seenEvents() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	var out []string
	for _, e := range n.events {
		if !e.Member.Self {
			out = append(out, fmt.Sprintf("%s %s", e.Type, e.Member.Name))
		}
	}
	return out
}

func (n *node) received() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return append([]string(nil), n.messages...)
}

func testID(i int) string {
	const letters = "abcdefghijklmnopqrstuvwxyz234567"
	b := []byte(strings.Repeat("a", guard.IDChars))
	for at := guard.IDChars - 1; i > 0; at-- {
		b[at] = letters[i%32]
		i /= 32
	}
	return string(b)
}

func testIP(i int) string { return fmt.Sprintf("10.0.%d.%d", i/250, 1+i%250) }

// httpPort is the port for documents. Real nodes serve them on the gossip port.
const httpPort = DefaultPort + 1

// httpOver returns a Config.HTTP that connects to members with dial.
func httpOver(dial func(ctx context.Context, node string) (net.Conn, error)) http.RoundTripper {
	return &http.Transport{DisableCompression: true, DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
		node, _, _ := net.SplitHostPort(addr)
		return dial(ctx, node)
	}}
}

// noRelays are the Relays of a node that has no such connections.
type noRelays struct{}

func (noRelays) Deliver([8]byte, []byte) bool { return false }
func (noRelays) Send([8]byte, []byte) bool    { return false }

// prepare returns node number i without starting it. edit may change its
// configuration.
func (l *lab) prepare(i int, edit func(*Config)) *node {
	l.t.Helper()
	n := &node{ip: testIP(i)}
	n.host = l.net.Host(n.ip)
	c := DefaultConfig()
	c.ID, c.Boot, c.Name = testID(i), "1", fmt.Sprintf("n%03d", i)
	c.Slots, c.Version = 4, "v1.2.3"
	c.Advertise = netip.MustParseAddrPort(fmt.Sprintf("%s:%d", n.ip, DefaultPort))
	c.Dial = func(ctx context.Context, _, addr string) (net.Conn, error) { return n.host.Dial(ctx, addr) }
	c.DialNode = func(ctx context.Context, node string) (net.Conn, error) {
		m, ok := n.Member(node)
		if !ok {
			return nil, ErrUnknownMember
		}
		return n.host.Dial(ctx, m.AddrPort.String())
	}
	c.HTTP = httpOver(func(ctx context.Context, node string) (net.Conn, error) {
		m, ok := n.Member(node)
		if !ok {
			return nil, ErrUnknownMember
		}
		return n.host.Dial(ctx, netip.AddrPortFrom(m.AddrPort.Addr(), httpPort).String())
	})
	c.Relays = noRelays{}
	c.OnEvent = n.on
	c.OnMessage = func(from string, msg []byte) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.messages = append(n.messages, from[guard.IDChars-2:]+" "+string(msg))
	}
	c.Logger = testLogger(l.t)
	if edit != nil {
		edit(&c)
	}
	var err error
	if c.Listener == nil {
		if c.Listener, c.Packets, err = n.host.Listen(l.t.Context(), c.Advertise.String()); err != nil {
			l.t.Fatalf("listen: %v", err)
		}
	}
	if n.Pool, err = New(c); err != nil {
		l.t.Fatalf("New: %v", err)
	}
	web, packets, err := n.host.Listen(l.t.Context(), fmt.Sprintf("%s:%d", n.ip, httpPort))
	if err != nil {
		l.t.Fatalf("listen: %v", err)
	}
	packets.Close()
	server := &http.Server{Handler: n.DocumentHandler()}
	served := make(chan struct{})
	go func() { defer close(served); server.Serve(web) }()
	l.t.Cleanup(func() {
		server.Close()
		<-served
		n.Close()
	})
	return n
}

func (l *lab) start(i int, edit func(*Config)) *node {
	l.t.Helper()
	n := l.prepare(i, edit)
	n.start(l.t)
	return n
}

func (n *node) start(t *testing.T) {
	t.Helper()
	if err := n.Start(t.Context()); err != nil {
		t.Fatalf("Start: %v", err)
	}
}

// pool starts count nodes that join node 0, and waits until they see each other.
func (l *lab) pool(count int, edit func(int, *Config)) []*node {
	l.t.Helper()
	nodes := make([]*node, count)
	for i := range nodes {
		nodes[i] = l.start(i, func(c *Config) {
			if i > 0 {
				c.Seeds = []string{testIP(0)}
			}
			if edit != nil {
				edit(i, c)
			}
		})
	}
	within(l.t, 5*time.Second, "all nodes see each other", func() bool { return allSee(nodes, count) })
	return nodes
}

func testLogger(t *testing.T) *log.Logger {
	to := io.Discard
	if os.Getenv("GOSSIP_LOG") != "" {
		to = t.Output()
	}
	return bounds.Log(t, to)
}

// within waits until cond holds and returns how long that took. It uses the bubble's
// clock.
func within(t *testing.T, limit time.Duration, what string, cond func() bool) time.Duration {
	t.Helper()
	began := time.Now()
	for !cond() {
		if time.Since(began) > limit {
			t.Fatalf("%s: not within %v", what, limit)
		}
		time.Sleep(10 * time.Millisecond)
	}
	return time.Since(began)
}

// during checks that cond holds for a while.
func during(t *testing.T, d time.Duration, what string, cond func() bool) {
	t.Helper()
	for began := time.Now(); time.Since(began) < d; time.Sleep(10 * time.Millisecond) {
		if !cond() {
			t.Fatalf("%s: not after %v", what, time.Since(began))
		}
	}
}

func (n *node) present() int {
	count := 0
	for _, m := range n.view.members() {
		if m.Status.Present() {
			count++
		}
	}
	return count
}

func allSee(nodes []*node, count int) bool {
	for _, n := range nodes {
		if n.present() != count {
			return false
		}
	}
	return true
}

func (n *node) status(id string) Status {
	m, ok := n.Member(id)
	if !ok {
		return "unknown"
	}
	return m.Status
}

// outsider is a host outside the pool that sends arbitrary data.
type outsider struct {
	t       *testing.T
	host    *memnet.Host
	packets net.PacketConn
}

func (l *lab) outsider() *outsider {
	l.t.Helper()
	s := &outsider{t: l.t, host: l.net.Host("10.9.9.9")}
	listener, packets, err := s.host.Listen(l.t.Context(), "10.9.9.9:44201")
	if err != nil {
		l.t.Fatalf("listen: %v", err)
	}
	s.packets = packets
	l.t.Cleanup(func() { listener.Close(); packets.Close() })
	return s
}

func (s *outsider) send(n *node, b []byte) {
	s.t.Helper()
	if _, err := s.packets.WriteTo(b, net.UDPAddrFromAddrPort(n.config.Advertise)); err != nil {
		s.t.Fatalf("send: %v", err)
	}
}

func (s *outsider) dial(n *node) net.Conn {
	s.t.Helper()
	c, err := s.host.Dial(s.t.Context(), n.config.Advertise.String())
	if err != nil {
		s.t.Fatalf("dial: %v", err)
	}
	s.t.Cleanup(func() { c.Close() })
	return c
}

func allowOnly(ip string) func(netip.Addr) error {
	return func(a netip.Addr) error {
		if a.String() != ip {
			return fmt.Errorf("only %s is allowed", ip)
		}
		return nil
	}
}
