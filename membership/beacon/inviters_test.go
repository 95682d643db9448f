package beacon

import (
	"net/netip"
	"testing"
)

func TestInviterIsAskedOnlyOnLink(t *testing.T) {
	link := netip.MustParsePrefix("10.0.0.0/24")
	onLink := func(ip netip.Addr) bool { return link.Contains(ip) || ip.IsLinkLocalUnicast() }

	for name, c := range map[string]struct {
		announced, from string
		ttl             int
		want            string
	}{
		"on the link":      {"10.0.0.1:7", "10.0.0.2", 255, "10.0.0.1:7"},
		"behind NAT":       {"192.0.2.1:7", "10.0.0.2", 255, "10.0.0.2:7"},
		"routed":           {"10.0.0.1:7", "10.0.0.1", 254, ""},
		"from elsewhere":   {"192.0.2.1:7", "192.0.2.1", 255, ""},
		"foreign loopback": {"127.0.0.1:7", "10.0.0.2", 255, ""},
		"needs a zone":     {"192.0.2.1:7", "fe80::1", 255, ""},
	} {
		datagram, _ := netip.MustParseAddrPort(c.announced).AppendBinary([]byte(inviterMagic))

		got := ""
		if addr, ok := inviterAddr(Packet{Data: datagram, From: netip.MustParseAddr(c.from), TTL: c.ttl}, onLink); ok {
			got = addr.String()
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
