package port

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// IsVirtual reports whether name is a typical interface name of container, virtual machine or VPN
// software. Other hosts on the LAN can't reach this host at the address of such an interface.
// IsVirtual looks only at the name. Where the system reports an interface's kind, this package
// considers the kind too.
func IsVirtual(name string) bool {
	return slices.ContainsFunc(virtualPrefixes, func(prefix string) bool {
		return strings.HasPrefix(name, prefix)
	})
}

var virtualPrefixes = []string{
	// bridges and their ports
	"docker", "br-", "virbr", "cni", "veth", "podman", "lxcbr", "lxdbr", "incusbr",
	"flannel", "cali", "cilium", "kube", "vmnet", "vboxnet", "vnet", "vEthernet",
	// tunnels
	"tun", "tap", "utun", "wg", "tailscale", "zt", "nebula", "ppp", "ipsec",
	// Apple's links between its own devices
	"awdl", "llw",
}

// iface is an interface of this host. Only the name is always known.
type iface struct {
	name       string
	mac        string
	kind       string // "loopback", or as Linux calls it, such as "bridge"; empty for a network card
	master     string // the bridge, bond or similar that this interface is a port of
	underlying string // for a VLAN, macvlan or similar, the local interface beneath it
	tunnel     bool   // it has no hardware address, like WireGuard and ppp
	gateway    bool   // it has the default route
	down       bool
	addrs      []netip.Addr   // in the system's order; none if it is down
	prefixes   []netip.Prefix // the prefix of each address in addrs
}

// notCards lists the kinds of interface that aren't network cards. Any other kind, such as vlan or
// macvlan, is treated as a network card unless it sits on top of another interface of this host.
var notCards = []string{
	"loopback", "dummy", "ifb",
	"bridge", "openvswitch", "bond", "team", "vrf",
	"veth", "netkit",
	"tun", "vxlan", "geneve", "gretap", "ip6gretap", "erspan", "ip6erspan", "xfrm", // a tap is a tun too
}

// namesOnLAN returns the names of the interfaces that lead to a LAN, even if they are down. These
// are network cards (or the veth of a container), the interfaces stacked on top of them, and any
// bridge that has the default route. Loopback and dummy interfaces are included too.
//
// Names that IsVirtual recognizes are excluded, except that a name beginning with br- is judged by
// its kind. Docker names its bridges br- and a number, but other software uses names such as br-lan
// or br-ex.
func namesOnLAN(all []iface) map[string]bool {
	lan := make(map[string]bool)
	kinds := make(map[string]string)
	for _, i := range all {
		kinds[i.name] = i.kind
	}

	add := func(name string) {
		judgedByKind := strings.HasPrefix(name, "br-") && kinds[name] != ""
		if name != "" && (!IsVirtual(name) || judgedByKind) {
			lan[name] = true
		}
	}

	addAll := func(counts func(iface) bool) {
		for _, i := range all {
			if counts(i) {
				add(i.name)
			}
		}
	}

	isCard := func(i iface) bool { return !i.tunnel && !slices.Contains(notCards, i.kind) }
	isVeth := func(i iface) bool { return i.kind == "veth" || i.kind == "netkit" }
	isBridge := func(name string) bool { return kinds[name] == "bridge" || kinds[name] == "openvswitch" }

	addAll(func(i iface) bool { return isCard(i) && i.underlying == "" })
	if len(lan) == 0 { // in a container, the veth is the network card; veths on a bridge belong to nested containers
		addAll(func(i iface) bool { return isVeth(i) && !isBridge(i.master) })
	}
	if len(lan) == 0 { // the container's own veth is on a bridge too
		addAll(isVeth)
	}

	addAll(func(i iface) bool { return i.gateway && isBridge(i.name) })

	for n := -1; n < len(lan); { // each pass adds a layer, such as a bond, then its VLAN, then a bridge on that
		n = len(lan)
		for _, i := range all {
			if lan[i.name] {
				add(i.master)
			}
			if lan[i.underlying] && isCard(i) {
				add(i.name)
			}
		}
	}

	addAll(func(i iface) bool { return i.kind == "loopback" || i.kind == "dummy" }) // these lead only to this host
	return lan
}

// selectIfaces sorts the interfaces that are up into two lists. lan contains the interfaces that
// lead to a LAN, and others contains the rest, such as a VPN, over which nodes with a secret may
// also reach this host. Virtual interfaces are in neither list. If name is set, lan contains only
// that interface, and others is empty.
func selectIfaces(all []iface, name string) (lan, others []iface) {
	onLAN := namesOnLAN(all)
	for _, i := range all {
		switch {
		case i.down:
		case i.name == name || name == "" && onLAN[i.name]:
			lan = append(lan, i)
		case name == "" && !IsVirtual(i.name) && i.kind != "bridge":
			others = append(others, i)
		}
	}
	return lan, others
}

// InterfaceOf returns the name of the local interface that has address a, or "" if none is found.
func InterfaceOf(a netip.Addr) string {
	all, _ := readIfaces() // on an error, the list is empty
	for _, i := range all {
		if slices.Contains(i.addrs, a.Unmap().WithZone("")) {
			return i.name
		}
	}
	return ""
}

// Cards returns the hardware addresses of the interfaces that lead to a LAN, including interfaces
// that are down.
func Cards() []string {
	all, _ := readIfaces() // on an error, the list is empty
	lan := namesOnLAN(all)

	var cards []string
	for _, i := range all {
		if lan[i.name] && i.mac != "" {
			cards = append(cards, i.mac)
		}
	}
	return cards
}

// networks returns one address, the first, for each IPv4 or IPv6 network that the interface is on.
func (i iface) networks(ipv6 bool) (list []netip.Addr) {
	seen := make(map[netip.Prefix]bool)
	for n, a := range i.addrs {
		var network netip.Prefix // addresses with an unknown prefix are treated as one network
		if n < len(i.prefixes) {
			network = i.prefixes[n].Masked()
		}
		if a.Is6() == ipv6 && a.IsGlobalUnicast() && !seen[network] {
			seen[network] = true
			list = append(list, a)
		}
	}
	return list
}

// readIfaces returns the interfaces of this host.
func readIfaces() ([]iface, error) {
	all, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("list network interfaces: %w", err)
	}

	routes := defaultRoutes()
	list := make([]iface, len(all))
	for n, i := range all {
		known := iface{
			name:   i.Name,
			mac:    i.HardwareAddr.String(),
			down:   i.Flags&net.FlagUp == 0,
			tunnel: len(i.HardwareAddr) == 0,
		}
		if i.Flags&net.FlagLoopback != 0 {
			known.kind = "loopback"
		}
		known.gateway = slices.ContainsFunc(routes, func(r route) bool {
			return r.iface == i.Name && r.ipv6 == routes[0].ipv6 // prefer IPv4, because a container can announce itself as an IPv6 router
		})

		var addrs []net.Addr
		if !known.down {
			addrs, _ = i.Addrs() // an error means that the interface has just disappeared
		}
		for _, a := range addrs {
			if prefix, err := netip.ParsePrefix(a.String()); err == nil {
				known.addrs = append(known.addrs, prefix.Addr().Unmap())
				known.prefixes = append(known.prefixes, prefix)
			}
		}
		list[n] = known
	}
	return addKinds(list)
}
