package beacon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/membership/netchange"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// The multicast groups of announcements.
var (
	Group4 = netip.AddrFrom4([4]byte{224, 0, 0, 234})
	Group6 = netip.MustParseAddr("ff02::5ca6")
)

// Port is the UDP port of announcements.
const Port = 44201

const (
	rescanInterval = 3 * time.Second
	maxSockets     = 64 // container hosts have hundreds of interfaces
	sendTimeout    = 100 * time.Millisecond
)

// Multicast returns the network of this host. Its Open never fails: interfaces that cannot be used are retried every
// 3 s.
func Multicast() Network { return MulticastPort(Port) }

// MulticastPort returns the network of this host, using the given UDP port instead of Port. Nodes
// on different ports don't hear each other.
func MulticastPort(port uint16) Network { return multicast{port: port} }

type multicast struct{ port uint16 }

// Open implements Network.
func (m multicast) Open(o Options) (Conn, error) {
	c := &multicastConn{
		port:    m.port,
		options: o,
		in:      make(chan Packet, 64),
		stale:   wake.New(),
		warned:  make(map[string]bool),
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.view.Store(&view{})
	c.sockets.Store(&map[socketKey]*socket{})

	c.rescan()
	c.wg.Go(func() { netchange.Watch(c.ctx, c.stale) })
	c.wg.Go(c.rescanLoop)
	return c, nil
}

// multicastConn has one socket per interface and address family.
type multicastConn struct {
	port    uint16          // constant
	options Options         // constant
	in      chan Packet     // if full, readers block and the kernel drops datagrams
	ctx     context.Context // cancelled by Close
	cancel  context.CancelFunc
	wg      sync.WaitGroup // rescanLoop, netchange.Watch, and a reader per socket
	stale   wake.Signal    // the interfaces have changed, or something has failed
	view    atomic.Pointer[view]
	warned  map[string]bool // warnings already logged; used by Open, then only by rescanLoop

	sockets atomic.Pointer[map[socketKey]*socket] // only setSockets replaces them

	failures sendFailures
}

// socketKey identifies a socket. If an interface's properties change, its socket is replaced.
type socketKey struct {
	index int
	name  string
	src   netip.Addr // source address of sent datagrams, without zone
}

// view holds the addresses of the host's interfaces. It is constant.
type view struct {
	own      map[netip.Addr]bool
	prefixes []netip.Prefix // networks of the interfaces in use
}

func (v *view) isLocal(ip netip.Addr) bool { return ip.IsLoopback() || v.own[ip.WithZone("")] }

// OnLink implements Conn.
func (c *multicastConn) OnLink(ip netip.Addr) bool {
	v := c.view.Load()
	return v.isLocal(ip) || slices.ContainsFunc(v.prefixes, func(p netip.Prefix) bool { return p.Contains(ip) })
}

// Receive implements Conn.
func (c *multicastConn) Receive() <-chan Packet { return c.in }

// Close implements Conn.
func (c *multicastConn) Close() error {
	c.cancel()
	c.wg.Wait()
	return nil
}

// Send implements Conn.
func (c *multicastConn) Send(b []byte) error {
	results := map[socketKey]error{}
	for k, s := range *c.sockets.Load() {
		results[k] = s.send(b)
	}
	c.failures.record(results, c.options.Logger)

	err := errors.New("no interface supports multicast")
	for _, err = range results {
		if err == nil {
			break
		}
	}
	return err
}

// rescanLoop calls rescan after each change or failure, until Close.
func (c *multicastConn) rescanLoop() {
	for wake.Wait(c.ctx, c.stale) {
		if wake.Wait(c.ctx, time.After(rescanInterval)) {
			c.rescan()
		}
	}
	c.setSockets(nil)
}

// rescan reads the interfaces and updates the sockets.
func (c *multicastConn) rescan() {
	interfaces, err := net.Interfaces()
	if err != nil {
		c.warn("list interfaces", err)
		c.stale.Send()
		return
	}

	v := &view{own: make(map[netip.Addr]bool)}
	var want []socketKey
	for _, ifi := range interfaces {
		addrs, err := ifi.Addrs()
		if err != nil {
			c.stale.Send()
			continue
		}
		if ifi.Flags&net.FlagUp == 0 {
			continue
		}

		prefixes := prefixesOf(addrs)
		for _, p := range prefixes {
			v.own[p.Addr()] = true
		}

		if len(c.options.Interfaces) == 0 || slices.Contains(c.options.Interfaces, ifi.Name) {
			v.prefixes = append(v.prefixes, prefixes...)
			want = append(want, socketsOf(&ifi, prefixes)...)
		}
	}
	c.view.Store(v)

	reachesOthers := func(k socketKey) bool { return len(c.options.Interfaces) > 0 || !k.src.IsLoopback() }
	if !slices.ContainsFunc(want, reachesOthers) {
		c.warn("reach other hosts", errors.New("no network interface supports multicast"))
	}

	c.setSockets(c.options.choose(want))
}

// choose returns the sockets to open, at most maxSockets.
func (o *Options) choose(want []socketKey) []socketKey {
	if len(want) > maxSockets && o.Prefer != nil {
		preferred := slices.DeleteFunc(slices.Clone(want), func(k socketKey) bool { return !o.Prefer(k.name) })
		others := slices.DeleteFunc(want, func(k socketKey) bool { return o.Prefer(k.name) })
		want = append(preferred, others...)
	}
	return want[:min(len(want), maxSockets)]
}

// prefixesOf returns an interface's addresses with their prefix lengths.
func prefixesOf(addrs []net.Addr) []netip.Prefix {
	var all []netip.Prefix
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil && p.Bits() > 0 {
			all = append(all, p)
		}
	}
	return all
}

// socketsOf returns the sockets for an interface: one for its first IPv4 address and one for its first link-local IPv6
// address.
func socketsOf(ifi *net.Interface, prefixes []netip.Prefix) []socketKey {
	loopback := ifi.Flags&net.FlagLoopback != 0
	if !loopback && ifi.Flags&net.FlagMulticast == 0 {
		return nil
	}

	var keys []socketKey
	add := func(usable func(netip.Addr) bool) {
		if i := slices.IndexFunc(prefixes, func(p netip.Prefix) bool { return usable(p.Addr()) }); i >= 0 {
			keys = append(keys, socketKey{index: ifi.Index, name: ifi.Name, src: prefixes[i].Addr()})
		}
	}
	add(netip.Addr.Is4)
	if !loopback {
		add(func(ip netip.Addr) bool { return ip.Is6() && ip.IsLinkLocalUnicast() })
	}
	return keys
}

// setSockets opens missing sockets, reopens broken ones and closes those that are not in want.
func (c *multicastConn) setSockets(want []socketKey) {
	old := *c.sockets.Load()
	next := make(map[socketKey]*socket, len(want))
	for _, k := range want {
		if s := old[k]; s != nil && !s.broken.Load() {
			next[k] = s
			continue
		}

		s, err := openSocket(k, c.port)
		if err != nil {
			c.warn("multicast on "+k.name, err)
			c.stale.Send()
			continue
		}
		next[k] = s
		c.wg.Go(func() { c.read(s) })
	}

	c.sockets.Store(&next)
	for k, s := range old {
		if next[k] != s {
			s.close()
		}
	}
}

// warn logs each warning only once.
func (c *multicastConn) warn(what string, err error) {
	message := fmt.Sprintf("beacon: cannot %s, will try again every %v", what, rescanInterval)
	key := fmt.Sprint(message, err)

	if !c.warned[key] && len(c.warned) < 1000 {
		c.warned[key] = true
		logs.From(c.options.Logger).Warn(message, "error", err)
	}
}

// read passes on datagrams from s until it is closed.
func (c *multicastConn) read(s *socket) {
	buf := make([]byte, MaxMapBytes+1)
	for {
		n, from, ttl, err := s.receive(buf)
		if err != nil {
			s.broken.Store(true) // unless s was closed on purpose, the next rescan reopens it
			c.stale.Send()
			return
		}

		if !from.IsValid() {
			continue
		}

		if !isMap(buf[:n]) {
			n = min(n, MaxBytes+1)
		}
		p := Packet{Data: slices.Clone(buf[:n]), From: from, TTL: ttl, Local: c.view.Load().isLocal(from)}
		if !wake.Put(c.ctx, c.in, p) {
			return
		}
	}
}
