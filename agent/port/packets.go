package port

import (
	"net"
	"net/netip"
)

// packetFilter is a UDP socket that counts and drops packets that the Port's configuration does not
// allow.
type packetFilter struct {
	net.PacketConn
	allow  func(netip.Addr) bool // nil allows all sources
	direct bool                  // drop packets that have passed a router
	counts *counts
}

// ReadFrom returns the next allowed packet.
func (f *packetFilter) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		n, from, hops, err := f.read(b)
		switch {
		case err != nil:
			return n, nil, err
		case f.allow != nil && !f.allow(from.Addr()):
			f.counts.packets[RefusedOffLink].Add(1)
		case f.direct && hops != fullHops:
			f.counts.packets[RefusedHops].Add(1)
		default:
			return n, net.UDPAddrFromAddrPort(from), nil
		}
	}
}

// read returns the next packet, with its TTL or hop limit.
func (f *packetFilter) read(b []byte) (n int, from netip.AddrPort, hops int, err error) {
	u, ok := f.PacketConn.(*net.UDPConn)
	if !ok { // memnet, which has no hops
		n, from, err := f.PacketConn.ReadFrom(b)
		return n, addrPortOf(from), fullHops, err
	}

	var control [controlBytes]byte
	n, size, _, from, err := u.ReadMsgUDPAddrPort(b, control[:])
	return n, from, packetHops(control[:max(size, 0)]), err
}
