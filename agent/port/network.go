package port

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
)

// Network opens sockets. Use Machine for the real network, a host from package memnet in tests, or
// your own implementation.
//
// In a pool without a secret, nodes accept only packets and connections that were sent with a TTL
// of 255. Open sets this TTL on a UDP socket that has a SyscallConn method, but Dial must set it
// itself before it connects, as Machine's Dial does. A program that only needs its own listener
// should therefore embed Machine, and replace only Listen.
type Network interface {
	// Listen opens a TCP and a UDP socket with the same port number at addr, "ip:port". Port 0
	// means any number that is free for both. If the port is taken, the error is
	// syscall.EADDRINUSE. Open rejects sockets with different port numbers.
	Listen(ctx context.Context, addr string) (net.Listener, net.PacketConn, error)

	// Dial connects to addr, "ip:port", over TCP.
	Dial(ctx context.Context, addr string) (net.Conn, error)
}

// Machine is the network of this machine.
var Machine Network = machine{}

const (
	// fullHops is the TTL or hop limit of packets that are sent: the maximum. If one arrives with
	// it, no router has forwarded the packet.
	fullHops = 255

	// packetBufferBytes is the requested size of the system's buffer for unread packets. Members of
	// a changing pool send bursts, and packets that do not fit are dropped.
	packetBufferBytes = 2 << 20

	// freeTries is how many free TCP ports are tried until the UDP port of the same number is free
	// too.
	freeTries = 32
)

type machine struct{}

func (machine) Listen(ctx context.Context, addr string) (net.Listener, net.PacketConn, error) {
	ap, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, nil, fmt.Errorf("listen on %q: expected IP:PORT", addr)
	}

	for try := 1; ; try++ {
		tcp, packets, err := listenPair(ctx, ap)
		if ap.Addr() == netip.IPv6Unspecified() && errors.Is(err, errNoIPv6) {
			ap = netip.AddrPortFrom(netip.IPv4Unspecified(), ap.Port())
			tcp, packets, err = listenPair(ctx, ap)
		}
		if ap.Port() != 0 || !isTaken(err) || try == freeTries {
			return tcp, packets, err
		}
	}
}

// listenPair opens a TCP and a UDP socket with the same port number. It opens TCP first, because
// the TCP port serves as the lock for the UDP port.
func listenPair(ctx context.Context, ap netip.AddrPort) (net.Listener, net.PacketConn, error) {
	config := net.ListenConfig{
		Control:         control(listenOptions),
		KeepAliveConfig: net.KeepAliveConfig{Enable: true},
	}
	config.SetMultipathTCP(false) // MPTCP sockets don't save the SYN, and the agent needs only one path

	tcp, err := config.Listen(ctx, family("tcp", ap.Addr()), ap.String())
	if err != nil {
		return nil, nil, err
	}

	packets, err := listenUDP(ctx, netip.AddrPortFrom(ap.Addr(), addrPortOf(tcp.Addr()).Port()))
	if err != nil {
		tcp.Close()
		return nil, nil, err
	}
	return tcp, packets, nil
}

// listenUDP opens the UDP socket of ap. For an unspecified address, it first checks that no other
// program has the port for unicast, see the package comment.
func listenUDP(ctx context.Context, ap netip.AddrPort) (net.PacketConn, error) {
	options := packetOptions
	if ap.Addr().IsUnspecified() && wildcardSharesPort {
		for _, loopback := range []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()} {
			if ap.Addr().Is4() && loopback.Is6() {
				continue // an IPv4 wildcard doesn't cover IPv6
			}

			c, err := (&net.ListenConfig{}).ListenPacket(ctx, family("udp", loopback), netip.AddrPortFrom(loopback, ap.Port()).String())
			if err == nil {
				c.Close()
			} else if isTaken(err) {
				return nil, err
			}
		}
		options = sharedPacketOptions
	}

	config := net.ListenConfig{Control: control(options)}
	c, err := config.ListenPacket(ctx, family("udp", ap.Addr()), ap.String())
	if err != nil {
		return nil, err
	}
	if u, ok := c.(*net.UDPConn); ok {
		_ = u.SetReadBuffer(packetBufferBytes) // the system may grant less
	}
	return c, nil
}

func (machine) Dial(ctx context.Context, addr string) (net.Conn, error) {
	dialer := net.Dialer{
		Control:         control(setHops),
		KeepAliveConfig: net.KeepAliveConfig{Enable: true},
	}
	dialer.SetMultipathTCP(false)
	return dialer.DialContext(ctx, "tcp", addr)
}

// family returns the name of the network for addr: IPv4 alone, IPv6 alone, or both for [::].
func family(proto string, addr netip.Addr) string {
	switch {
	case addr.Is4() || addr.Is4In6():
		return proto + "4"
	case addr.IsUnspecified():
		return proto
	}
	return proto + "6"
}

func listenOptions(fd uintptr, ipv6 bool) error {
	saveSYN(int(fd))
	return setHops(fd, ipv6)
}

func packetOptions(fd uintptr, ipv6 bool) error {
	if err := ownGroupsOnly(int(fd), ipv6); err != nil {
		return err
	}
	if err := reportHops(int(fd), ipv6); err != nil {
		return err
	}
	return setHops(fd, ipv6)
}

// control adapts a function that sets socket options to package net. ipv6 is the family of the
// socket, which may still be used for IPv4.
func control(set func(fd uintptr, ipv6 bool) error) func(string, string, syscall.RawConn) error {
	return func(network, _ string, raw syscall.RawConn) (err error) {
		ipv6 := network[len(network)-1] == '6'
		cerr := raw.Control(func(fd uintptr) { err = set(fd, ipv6) })
		return cmp.Or(cerr, err)
	}
}
