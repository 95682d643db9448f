package port

import (
	"context"
	"net"
	"net/netip"

	"golang.org/x/sys/unix"
)

// The wildcard UDP socket has SO_REUSEADDR, because of the beacons of all agents of this host.
// Another program with the option could bind the same port, and would receive all packets. Linux
// rejects that bind while any socket without the option has the port. Therefore the Port opens a
// second socket without the option, at an address that is not used otherwise.
//
// A node without a secret does not do that. Programs with sc-discovery need the port too, and find
// such nodes there. While one runs, it may receive the packets of gossip, which then uses TCP.

// reservedAddr is the address of that second socket.
var reservedAddr = netip.AddrFrom4([4]byte{127, 44, 20, 1})

// reservePort opens the second socket for a port. It returns nil if that fails, and the port then works
// without it.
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
