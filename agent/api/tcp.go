package api

import (
	"errors"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// ErrNotLoopback is returned for addresses that other hosts can reach.
var ErrNotLoopback = errors.New("not a loopback address")

// ParseTCP parses a loopback address for the API over TCP. It maps localhost to 127.0.0.1 rather
// than trusting a DNS lookup, because clients send the token to this address.
func ParseTCP(addr string) (netip.AddrPort, error) {
	host, port, err := net.SplitHostPort(addr)
	n, perr := strconv.ParseUint(port, 10, 16)
	if err != nil || perr != nil {
		return netip.AddrPort{}, errors.New("expected 127.0.0.1:PORT, [::1]:PORT or localhost:PORT")
	}

	if strings.EqualFold(host, "localhost") {
		host = "127.0.0.1"
	}
	ip, err := netip.ParseAddr(host)
	ip = ip.Unmap()
	if err != nil || !ip.IsLoopback() || ip.Zone() != "" {
		return netip.AddrPort{}, ErrNotLoopback
	}
	return netip.AddrPortFrom(ip, uint16(n)), nil
}
