package memnet

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
)

// Free ports, for port 0 and for connections that are dialled.
const (
	firstFreePort = 32768
	lastFreePort  = 60999
)

// Host is a process on a machine. It implements port.Network. After Kill it can open nothing more.
type Host struct {
	network *Network // constant
	machine *machine // constant
	dead    bool     // guarded by Network.mu
}

// Another returns another process on the same machine. It has its own ports and the same address.
// Faults of the machine, such as Vanish and Cut, affect both.
func (h *Host) Another() *Host {
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.newHostLocked(h.machine)
}

// Listen opens TCP and UDP with the same port number. addr is this host's IP address or an
// unspecified one, and a port, where 0 means any that is free for both.
func (h *Host) Listen(ctx context.Context, addr string) (net.Listener, net.PacketConn, error) {
	fail := func(err error) (net.Listener, net.PacketConn, error) {
		return nil, nil, fmt.Errorf("listen on %s: %w", addr, err)
	}
	bind, err := netip.ParseAddrPort(addr)
	if err != nil {
		return fail(err)
	}
	if err := ctx.Err(); err != nil {
		return fail(err)
	}
	n, m := h.network, h.machine
	n.mu.Lock()
	defer n.mu.Unlock()
	number := bind.Port()
	if number == 0 {
		number = m.freePortLocked()
	}
	switch {
	case h.dead:
		return fail(net.ErrClosed)
	case !bind.Addr().IsUnspecified() && bind.Addr().Unmap() != m.addr:
		return fail(syscall.EADDRNOTAVAIL)
	case number == 0 || m.tcp[number] != nil || m.udp[number] != nil:
		return fail(syscall.EADDRINUSE)
	}
	bind = netip.AddrPortFrom(bind.Addr().Unmap(), number)
	l, p := newListener(h, bind), newPacketConn(h, bind)
	m.tcp[number], m.udp[number] = l, p
	return l, p, nil
}

// freePortLocked returns a port that is free for TCP and UDP, or 0.
func (m *machine) freePortLocked() uint16 {
	for range lastFreePort - firstFreePort + 1 {
		m.lastFree++
		if m.lastFree > lastFreePort || m.lastFree < firstFreePort {
			m.lastFree = firstFreePort
		}
		if m.tcp[m.lastFree] == nil && m.udp[m.lastFree] == nil {
			return m.lastFree
		}
	}
	return 0
}

// Dial connects to addr. Its error is ECONNREFUSED if nobody listens there, and EHOSTUNREACH if
// there is no such machine. It waits, until ctx ends, while a cut separates the two machines, while
// the other one has vanished, and while the listener's backlog is full.
func (h *Host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", addr, err)
	}
	to = netip.AddrPortFrom(to.Addr().Unmap(), to.Port())
	if to.Addr() != h.machine.addr {
		h.countDial()
	}

	c, err := h.dial(ctx, to)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: err}
	}
	return c, nil
}

func (h *Host) dial(ctx context.Context, to netip.AddrPort) (*Conn, error) {
	n := h.network
	for travelled := false; ; {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		n.mu.Lock()
		c, roundTrip, err := h.connectLocked(to, travelled)
		changed := n.changed
		n.mu.Unlock()
		if c != nil || err != nil {
			return c, err
		}
		var arrived <-chan time.Time
		if roundTrip > 0 {
			changed, arrived, travelled = nil, time.After(roundTrip), true
		}
		select {
		case <-changed:
		case <-arrived:
		case <-ctx.Done():
		}
	}
}

// connectLocked connects to a listener. If it returns neither a connection nor an error, the caller
// must try again: after the round trip or, if that is 0, when the network has changed.
func (h *Host) connectLocked(to netip.AddrPort, travelled bool) (c *Conn, roundTrip time.Duration, err error) {
	n, from, target := h.network, h.machine, h.network.machines[to.Addr()]
	switch {
	case h.dead:
		return nil, 0, net.ErrClosed
	case target == nil:
		return nil, 0, os.NewSyscallError("connect", syscall.EHOSTUNREACH)
	case n.blockedLocked(from, target) || n.blockedLocked(target, from) || target != from && target.firewall != nil:
		return nil, 0, nil
	case !travelled && n.delayLocked(from, target) > 0:
		return nil, 2 * n.delayLocked(from, target), nil
	}
	l := target.tcp[to.Port()]
	if l == nil {
		return nil, 0, os.NewSyscallError("connect", syscall.ECONNREFUSED)
	}
	c, accepted := newConns(h, l.host, netip.AddrPortFrom(from.addr, from.freePortLocked()), to)
	select {
	case l.queue <- accepted:
	default:
		l.full = true
		return nil, 0, nil
	}
	for _, end := range []*Conn{c, accepted} {
		n.conns[end] = true
		end.refreshLocked()
	}
	if c.isRemote() {
		target.traffic.Accepts++
	}
	return c, 0, nil
}

// Kill ends the process as kill -9 does. Its listeners and packet sockets close. Its connections
// are reset at both ends; behind a cut, the other end notices when the cut heals. Dials to it are
// refused. Network.Host starts a new process. All calls of this one return net.ErrClosed.
func (h *Host) Kill() {
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	h.killLocked()
	n.refreshLocked()
}

// Vanish is a power failure of the whole machine: nothing gets in or out, connections have no
// error, and dials get no answer. Network.Host boots the machine with a new process, which resets
// old connections.
func (h *Host) Vanish() {
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if h.dead {
		return
	}
	h.machine.vanished = true
	n.refreshLocked()
}

// killLocked is Kill, but does not wake waiting dials.
func (h *Host) killLocked() {
	h.dead = true
	delete(h.machine.hosts, h)
	if h.machine.current == h {
		h.machine.current = nil
	}
	for _, l := range h.machine.tcp {
		if l.host == h {
			l.closeLocked()
		}
	}
	for _, p := range h.machine.udp {
		if p.host == h {
			p.closeLocked()
		}
	}
	for c := range h.network.conns {
		if c.host == h {
			c.abortLocked()
		}
	}
}
