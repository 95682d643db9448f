package guard

import (
	"net"
	"net/netip"
)

// AddrPort returns a normalized address, which can be compared with ==. It is invalid if ip is not an IP address.
func AddrPort(ip []byte, port uint16) netip.AddrPort {
	a, _ := netip.AddrFromSlice(ip)
	return netip.AddrPortFrom(a.Unmap(), port)
}

// SourceOf returns the normalized form of a. It is invalid if a is not the address of a TCP or UDP socket.
func SourceOf(a net.Addr) netip.AddrPort {
	if a, ok := a.(interface{ AddrPort() netip.AddrPort }); ok {
		at := a.AddrPort()
		return netip.AddrPortFrom(at.Addr().Unmap().WithZone(""), at.Port())
	}
	return netip.AddrPort{}
}
