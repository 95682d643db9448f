package port

import (
	"context"
	"net"
	"net/netip"

	"golang.org/x/sys/unix"
)

// The wildcard UDP socket has SO_REUSEADDR, so that the beacons of all agents on this host can
// share its port. Another program with that option could then bind the same port, and would receive
// all packets. Linux rejects such a bind while any socket without the option is bound to the port,
// so the Port opens a second socket without the option, at an otherwise unused address.
//
// A node without a secret doesn't do this, because programs that use sc-discovery need the same
// port, and find these nodes through it. While such a program runs, it may receive the node's
// gossip packets, and gossip then falls back to TCP.

// reservedAddr is the otherwise unused address to which reservePort binds.
var reservedAddr = netip.AddrFrom4([4]byte{127, 44, 20, 1})

// reservePort opens a second UDP socket on the port, and clears its SO_REUSEADDR once it is bound.
// That keeps other programs from binding the same port. It returns nil if it fails, and the Port
// then works without this protection.
func reservePort(ctx context.Context, number uint16) net.PacketConn {
	config := net.ListenConfig{Control: control(func(fd uintptr, _ bool) error {
		return unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEADDR, 1) // to bind beside our own socket
	})}
	c, err := config.ListenPacket(ctx, "udp4", netip.AddrPortFrom(reservedAddr, number).String())
	if err != nil {
		return nil
	}

	if raw, err := c.(*net.UDPConn).SyscallConn(); err == nil {
		raw.Control(func(fd uintptr) { unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEADDR, 0) })
	}
	return c
}
