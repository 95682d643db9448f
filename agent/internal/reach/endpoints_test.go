package reach

import (
	"net/netip"
	"slices"
	"testing"
)

func TestOutsideAddressExpiresWithNetwork(t *testing.T) {
	at := netip.MustParseAddrPort("203.0.113.7:44201")
	home, office := []netip.AddrPort{netip.MustParseAddrPort("192.168.9.2:44201")}, []netip.AddrPort{netip.MustParseAddrPort("10.0.0.5:44201")}
	o := &outside{at, home}
	if got := o.with(home); !slices.Equal(got, []netip.AddrPort{at, home[0]}) {
		t.Errorf("at home the node is at %v", got)
	}
	if got := o.with(office); !slices.Equal(got, office) {
		t.Errorf("on another network the node is at %v, want %v", got, office)
	}
	if got := (*outside)(nil).with(home); !slices.Equal(got, home) {
		t.Errorf("without an outside address the node is at %v", got)
	}
}
