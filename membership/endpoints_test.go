package membership

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/membership/internal/guard"
)

// mobile holds a node's wildcard sockets on a host whose address changes.
type mobile struct {
	l     *lab
	conns chan net.Conn
	in    chan heardPacket
	done  chan struct{}

	mu      sync.Mutex
	host    *memnet.Host
	closers []func() error
	packets net.PacketConn
}

type heardPacket struct {
	b    []byte
	from net.Addr
}

// move replaces the host's address.
func (m *mobile) move(ip string) {
	m.l.t.Helper()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.host != nil {
		m.host.Vanish()
	}
	m.host = m.l.net.Host(ip)
	listener, packets, err := m.host.Listen(m.l.t.Context(), fmt.Sprintf("%s:%d", ip, DefaultPort))
	if err != nil {
		m.l.t.Fatal(err)
	}
	m.closers = append(m.closers, listener.Close, packets.Close)
	m.packets = packets
	go func() {
		for {
			c, err := listener.Accept()
			if err != nil {
				return
			}
			select {
			case m.conns <- c:
			case <-m.done:
				c.Close()
			}
		}
	}()
	go func() {
		b := make([]byte, 2000)
		for {
			n, from, err := packets.ReadFrom(b)
			if err != nil {
				return
			}
			select {
			case m.in <- heardPacket{slices.Clone(b[:n]), from}:
			case <-m.done:
			}
		}
	}()
}

func (m *mobile) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	m.mu.Lock()
	h := m.host
	m.mu.Unlock()
	return h.Dial(ctx, addr)
}

func (m *mobile) Close() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, f := range m.closers {
		f()
	}
	if m.closers != nil {
		close(m.done)
	}
	m.closers = nil
	return nil
}

// mobileListener implements net.Listener for mobile.
type mobileListener struct{ *mobile }

func (m mobileListener) Addr() net.Addr { return &net.TCPAddr{} }

func (m mobileListener) Accept() (net.Conn, error) {
	select {
	case c := <-m.conns:
		return c, nil
	case <-m.done:
		return nil, net.ErrClosed
	}
}

// mobilePackets implements net.PacketConn for mobile.
type mobilePackets struct {
	*mobile
	net.PacketConn // nil: the other methods are not used
}

func (m mobilePackets) Close() error { return m.mobile.Close() }

func (m mobilePackets) ReadFrom(b []byte) (int, net.Addr, error) {
	select {
	case p := <-m.in:
		return copy(b, p.b), p.from, nil
	case <-m.done:
		return 0, nil, net.ErrClosed
	}
}

func (m mobilePackets) WriteTo(b []byte, to net.Addr) (int, error) {
	m.mu.Lock()
	p := m.packets
	m.mu.Unlock()
	return p.WriteTo(b, to)
}

// A laptop changes networks while its agent runs.
func TestMemberIsReachableAfterAddressChange(t *testing.T) {
	t.Parallel()
	for name, secured := range map[string]bool{"open": false, "secured": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLab(t)
				keys := sealedWith(gossipKey(1))
				edit := func(i int, c *Config) {
					if secured {
						keys(i, c)
					}
				}
				nodes := l.pool(4, edit)
				m := &mobile{l: l, conns: make(chan net.Conn), in: make(chan heardPacket), done: make(chan struct{})}
				m.move(testIP(9))
				laptop := l.start(10, func(c *Config) {
					edit(10, c)
					c.Seeds = []string{testIP(0)}
					c.Endpoints = []netip.AddrPort{netip.MustParseAddrPort(testIP(9) + ":44201")}
					c.Listener, c.Packets, c.Dial = mobileListener{m}, mobilePackets{mobile: m}, m.dial
				})
				all := append(nodes, laptop)
				within(t, 5*time.Second, "all nodes see each other", func() bool { return allSee(all, 5) })

				m.move(testIP(20))
				time.Sleep(2 * time.Second) // until the node detects it
				now := []netip.AddrPort{netip.MustParseAddrPort(testIP(20) + ":44201")}
				if err := laptop.SetEndpoints(now); err != nil {
					t.Fatal(err)
				}
				within(t, 20*time.Second, "it is reachable there", func() bool {
					return allSee(all, 5) && !slices.ContainsFunc(nodes, func(n *node) bool {
						m, _ := n.Member(testID(10))
						return m.AddrPort != now[0]
					})
				})
				during(t, time.Minute, "it stays in the pool", func() bool { return allSee(all, 5) })
			})
		})
	}
}

func TestInvalidEndpointsAreRejected(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newLab(t).start(0, nil)
		before := n.Self().AddrPort
		for name, list := range map[string][]netip.AddrPort{
			"none": nil, "any address": {netip.MustParseAddrPort("0.0.0.0:1")}, "no port": {netip.MustParseAddrPort("10.0.0.1:0")},
			"too many": slices.Repeat([]netip.AddrPort{before}, MaxEndpoints+1),
		} {
			if err := n.SetEndpoints(list); err == nil || n.Self().AddrPort != before {
				t.Errorf("SetEndpoints(%s) = %v, address afterwards %v", name, err, n.Self().AddrPort)
			}
		}
	})
}

// If a node has addresses in two networks, each member uses the one that it can reach.
func TestTheBestEndpointIsTriedFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		far, near := netip.MustParseAddrPort("192.168.7.7:44201"), netip.MustParseAddrPort(testIP(0)+":44201")
		head := l.start(0, func(c *Config) { c.Endpoints = []netip.AddrPort{far, near} })
		n := l.start(1, func(c *Config) {
			c.Seeds = []string{testIP(0)}
			c.Rank = func(a netip.Addr) int {
				if a == near.Addr() {
					return 0
				}
				return 1
			}
		})
		within(t, 5*time.Second, "both see each other", func() bool { return n.present() == 2 && head.present() == 2 })
		during(t, time.Minute, "both stay in the pool", func() bool { return n.present() == 2 && head.present() == 2 })
		if m, _ := n.Member(testID(0)); m.AddrPort != near || !slices.Equal(m.Endpoints, []netip.AddrPort{far, near}) {
			t.Errorf("the head node is at %v of %v, want %v", m.AddrPort, m.Endpoints, near)
		}
	})
}

func TestDialAnyReturnsFirstConnection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		addrs := make([]netip.AddrPort, 3)
		for i := range addrs {
			addrs[i] = netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), 1)
		}
		closed := 0
		dial := func(answers ...any) func(context.Context, string) (net.Conn, error) {
			return func(ctx context.Context, addr string) (net.Conn, error) {
				switch a := answers[slices.Index(addrs, netip.MustParseAddrPort(addr))].(type) {
				case error:
					return nil, a
				case time.Duration:
					select {
					case <-time.After(a):
						return countClosed{&closed, addr}, nil
					case <-ctx.Done():
						return nil, ctx.Err()
					}
				}
				return nil, errors.New("not expected")
			}
		}
		for _, c := range []struct {
			answers []any
			want    int // index; -1: an error
			took    time.Duration
			refused bool
		}{
			{[]any{10 * time.Millisecond, time.Duration(0), time.Duration(0)}, 0, 10 * time.Millisecond, false},
			{[]any{time.Hour, 10 * time.Millisecond, time.Hour}, 1, dialStagger + 10*time.Millisecond, false},
			{[]any{syscall.ECONNREFUSED, errors.New("x"), time.Second}, 2, time.Second, false},
			{[]any{syscall.ECONNREFUSED, syscall.ECONNREFUSED, syscall.ECONNREFUSED}, -1, 0, true},
			{[]any{syscall.ECONNREFUSED, errors.New("x"), syscall.ECONNREFUSED}, -1, 0, false},
		} {
			began := time.Now()
			conn, err := DialAny(t.Context(), addrs, dial(c.answers...))
			if took := time.Since(began); took != c.took || (err != nil) != (c.want < 0) || errors.Is(err, syscall.ECONNREFUSED) != c.refused {
				t.Errorf("%v: %v after %v, want %d after %v", c.answers, err, took, c.want, c.took)
			}
			if c.want >= 0 && err == nil && conn.(countClosed).addr != addrs[c.want].String() {
				t.Errorf("%v: connected to %v, want %v", c.answers, conn, addrs[c.want])
			}
			time.Sleep(time.Hour)
		}
		if closed != 0 {
			t.Errorf("%d superfluous connections were closed", closed)
		}
	})
}

// countClosed is a connection that only counts calls of Close.
type countClosed struct {
	n    *int
	addr string
}

func (c countClosed) Close() error                     { *c.n++; return nil }
func (c countClosed) Read([]byte) (int, error)         { return 0, net.ErrClosed }
func (c countClosed) Write([]byte) (int, error)        { return 0, net.ErrClosed }
func (c countClosed) LocalAddr() net.Addr              { return nil }
func (c countClosed) RemoteAddr() net.Addr             { return nil }
func (c countClosed) SetDeadline(time.Time) error      { return nil }
func (c countClosed) SetReadDeadline(time.Time) error  { return nil }
func (c countClosed) SetWriteDeadline(time.Time) error { return nil }

// Any member can forge gossip about a node.
func TestForgedAddressDoesNotPartitionMember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		nodes := l.pool(4, sealedWith(gossipKey(1)))
		m := goldenMetas()["digest.hex"]
		m.endpoints = []netip.AddrPort{netip.MustParseAddrPort("10.66.6.6:44201")}
		forged := wire(guard.MsgAlive, wireAlive{1 << 20, nodes[1].name(), gossipIP(nodes[1].name()), DefaultPort, m.encode(), goodVsn})
		in, s := sealerWithKey(1), l.outsider()
		for _, n := range []*node{nodes[0], nodes[2], nodes[3]} {
			s.send(n, in.Seal(nil, labelled(forged), GossipAddr(n.config.ID)))
		}
		time.Sleep(100 * time.Millisecond)
		list, err := nodes[0].Endpoints(testID(1))
		if err != nil || !slices.Contains(list, nodes[1].config.Advertise) {
			t.Errorf("endpoints to try = %v, %v; want its real address among them", list, err)
		}
		during(t, 2*time.Minute, "all nodes see each other", func() bool { return allSee(nodes, 4) })
	})
}

// A cloud or a VPN translates the address of -join, so the node there does not announce it.
func TestAddressOfJoinIsTriedLast(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		a, b, c := l.start(0, nil), l.start(1, nil), l.start(2, nil)
		if _, err := a.Join(t.Context(), b.ip, c.ip); err != nil {
			t.Fatal(err)
		}
		within(t, time.Minute, "joined", func() bool { return a.present() == 3 })
		idB, idC := b.Self().ID, c.Self().ID
		public, loopback := netip.MustParseAddrPort("198.51.100.7:44201"), netip.MustParseAddrPort("127.0.0.1:44201")
		a.Answered(idB, public)
		a.Answered(idB, loopback)
		list, err := a.Endpoints(idB)
		if err != nil || len(list) < 2 || list[len(list)-1] != public || slices.Contains(list, loopback) {
			t.Errorf("endpoints are %v, %v; want %v last, and no loopback address", list, err, public)
		}
		a.Answered(idC, public) // another node answers there now
		if list, _ = a.Endpoints(idB); slices.Contains(list, public) {
			t.Errorf("endpoints are %v; want none at which another node answered", list)
		}
	})
}
