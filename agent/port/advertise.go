package port

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// OwnAddrs returns up to max addresses at which other hosts can reach a socket that is bound to
// bound. If bound is a specific address, it is the only result. Otherwise the first result is the
// first of these that exists:
//
//   - the address of the interface called name, which is the only candidate if name is set
//   - the address of the LAN interface with the default route (only on Linux)
//   - a private address on a LAN
//   - an IPv4 link-local address on a LAN
//   - the same three choices among other interfaces, such as a VPN, except bridges and the
//     interfaces that IsVirtual recognizes
//   - loopback
//
// The remaining results come from the named interface, or else from the LAN interfaces and then the
// other ones. Within each group, one address per interface comes first, followed by one address for
// each additional network.
//
// Extra addresses on the loopback interface are used only if name selects that interface, because
// all hosts behind a load balancer have the same address there.
//
// IPv4 is preferred, and IPv6 is used only if bound is [::]. OwnAddrs reads the system's tables,
// and sends no packets.
func OwnAddrs(bound netip.Addr, name string, max int) ([]netip.Addr, error) {
	if bound.IsValid() && !bound.IsUnspecified() {
		return []netip.Addr{bound.Unmap()}, nil
	}

	interfaces, err := readIfaces()
	if err != nil {
		return nil, err
	}
	return ownAddrs(bound, name, max, interfaces, defaultRoutes())
}

// route is a default route.
type route struct {
	iface  string
	ipv6   bool
	metric uint64 // the lowest wins
}

// ownAddrs picks the addresses that OwnAddrs returns from the given interfaces and routes.
func ownAddrs(bound netip.Addr, name string, max int, interfaces []iface, routes []route) ([]netip.Addr, error) {
	best, err := chooseAddr(bound, name, interfaces, routes)
	if err != nil {
		return nil, err
	}

	list := []netip.Addr{best}
	if best.IsLoopback() {
		return list, nil
	}

	lan, others := addressSources(interfaces, name)

	// In each group, list one address per interface and address family before the addresses of any
	// additional networks.
	for _, group := range [][]iface{lan, others} {
		var further []netip.Addr
		for _, ipv6 := range families(bound) {
			for _, i := range group {
				if all := i.networks(ipv6); len(all) > 0 {
					list = append(list, all[0])
					further = append(further, all[1:]...)
				}
			}
		}
		list = append(list, further...)
	}

	var unique []netip.Addr
	for _, a := range list {
		if !slices.Contains(unique, a) {
			unique = append(unique, a)
		}
	}
	return unique[:min(len(unique), max)], nil
}

// addressSources returns the interfaces that selectIfaces picks, with only the addresses that a
// node may announce. Dummy interfaces come last in lan because, like loopback, they may carry a
// load balancer's address.
func addressSources(all []iface, name string) (lan, others []iface) {
	selected, others := selectIfaces(all, name)

	var dummies []iface
	for _, i := range selected {
		if i.kind == "loopback" && name == "" {
			i.addrs = slices.DeleteFunc(slices.Clone(i.addrs), func(a netip.Addr) bool { return !a.IsLoopback() })
			i.prefixes = nil
		}

		if i.kind == "dummy" {
			dummies = append(dummies, i)
		} else {
			lan = append(lan, i)
		}
	}
	return append(lan, dummies...), others
}

// families returns the address families that bound permits, IPv4 first. An element is true for
// IPv6.
func families(bound netip.Addr) []bool {
	if bound.Is6() {
		return []bool{false, true}
	}
	return []bool{false}
}

// chooseAddr picks the best address to announce from the given interfaces and routes. OwnAddrs
// documents the order of preference.
func chooseAddr(bound netip.Addr, name string, interfaces []iface, routes []route) (netip.Addr, error) {
	lan, others := addressSources(interfaces, name)
	want := netip.Addr.IsPrivate

	if name != "" {
		if len(lan) == 0 {
			var up []string
			for _, i := range interfaces {
				if !i.down {
					up = append(up, i.name)
				}
			}
			return netip.Addr{}, fmt.Errorf("interface %q is down or doesn't exist; note: these interfaces are up: %s", name, strings.Join(up, ", "))
		}
		routes = nil
		want = netip.Addr.IsGlobalUnicast
	}

	preference := func(r route) uint64 {
		if r.ipv6 {
			return 1<<32 + r.metric
		}
		return r.metric
	}
	routes = slices.SortedStableFunc(slices.Values(routes), func(a, b route) int { return cmp.Compare(preference(a), preference(b)) })

	// In each group, the interface of a default route comes first.
	for _, group := range [][]iface{lan, others} {
		for _, r := range routes {
			through := slices.DeleteFunc(slices.Clone(group), func(i iface) bool { return i.name != r.iface })
			usable := func(a netip.Addr) bool { return a.Is6() == r.ipv6 && a.IsGlobalUnicast() }
			if a, ok := firstAddr(bound, through, usable); ok {
				return a, nil
			}
		}

		for _, want := range []func(netip.Addr) bool{want, isLinkLocal4} {
			if a, ok := firstAddr(bound, group, want); ok {
				return a, nil
			}
		}
	}

	if a, ok := firstAddr(bound, lan, netip.Addr.IsLoopback); ok {
		return a, nil
	}
	if name != "" {
		return netip.Addr{}, fmt.Errorf("interface %q has no address in the IP family that the agent is bound to; "+
			"hint: choose another interface with -iface, or include IPv6 with -bind [::]", name)
	}
	return netip.Addr{}, errors.New("no address to announce: no interface is up, not even loopback; hint: set one with -advertise")
}

// firstAddr returns the first address that satisfies want.
func firstAddr(bound netip.Addr, interfaces []iface, want func(netip.Addr) bool) (netip.Addr, bool) {
	for _, ipv6 := range families(bound) {
		for _, i := range interfaces {
			at := slices.IndexFunc(i.addrs, func(a netip.Addr) bool { return a.Is6() == ipv6 && want(a) })
			if at >= 0 {
				return i.addrs[at], true
			}
		}
	}
	return netip.Addr{}, false
}

// isLinkLocal4 reports whether a is an IPv4 link-local address. IPv6 link-local addresses can't be
// announced, because they need an interface name, which differs between hosts.
func isLinkLocal4(a netip.Addr) bool { return a.Is4() && a.IsLinkLocalUnicast() }
