package port

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// IsVirtual reports whether an interface has a name that software for containers, virtual machines
// or VPNs gives, so that other hosts on the LAN cannot reach this one by its address. Where the
// system tells the kind of an interface, that counts too.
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
	// Apple's for its own devices
	"awdl", "llw",
}

// iface is an interface of this host. Only the name is always known.
type iface struct {
	name       string
	mac        string
	kind       string // "loopback", or as Linux calls it, such as "bridge"; empty for a network card
	master     string // the bridge, bond or the like that it is a port of
	underlying string // the interface of this host under a VLAN, macvlan or the like
	tunnel     bool   // it has no hardware address, like WireGuard and ppp
	gateway    bool   // it has the default route
	down       bool
	addrs      []netip.Addr   // in the system's order; none if it is down
	prefixes   []netip.Prefix // of addrs
}

// notCards has the kinds that are no network card. Other kinds, such as vlan and macvlan, are one
// unless they are on top of another interface of this host.
var notCards = []string{
	"loopback", "dummy", "ifb",
	"bridge", "openvswitch", "bond", "team", "vrf",
	"veth", "netkit",
	"tun", "vxlan", "geneve", "gretap", "ip6gretap", "erspan", "ip6erspan", "xfrm", // a tap is a tun too
}

// namesOnLAN returns the names of the interfaces that lead to a LAN, also of those that are down. These
// are network cards, and what is on top of them. A bridge also counts if it has the default route.
// Of the names that IsVirtual knows, only br- is judged by the kind: Docker names its bridges br-
// and a number, and other software uses names such as br-lan or br-ex.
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
	if len(lan) == 0 { // a container: its veth is its network card, and those on a bridge belong to containers inside it
		addAll(func(i iface) bool { return isVeth(i) && !isBridge(i.master) })
	}
	if len(lan) == 0 { // its own veth is on a bridge too
		addAll(isVeth)
	}

	addAll(func(i iface) bool { return i.gateway && isBridge(i.name) })

	for n := -1; n < len(lan); { // each round adds a layer, such as a bond, its VLAN, and a bridge with that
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

	addAll(func(i iface) bool { return i.kind == "loopback" || i.kind == "dummy" }) // only this host is there
	return lan
}

// selectIfaces returns the interfaces that are up and lead to a LAN or, with a name, only that one.
// Over the others, such as a VPN, nodes with a secret may reach this host too. Virtual interfaces
// are in neither list.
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

// InterfaceOf returns the name of the interface with an address of this host, or "" if it is unknown.
func InterfaceOf(a netip.Addr) string {
	all, _ := readIfaces() // after an error none are known
	for _, i := range all {
		if slices.Contains(i.addrs, a.Unmap().WithZone("")) {
			return i.name
		}
	}
	return ""
}

// Cards returns the hardware addresses of the interfaces that lead to a LAN, also of those that are
// down.
func Cards() []string {
	all, _ := readIfaces() // after an error none are known
	lan := namesOnLAN(all)

	var cards []string
	for _, i := range all {
		if lan[i.name] && i.mac != "" {
			cards = append(cards, i.mac)
		}
	}
	return cards
}

// networks returns the first address in each of the interface's networks of a family.
func (i iface) networks(ipv6 bool) (list []netip.Addr) {
	seen := make(map[netip.Prefix]bool)
	for n, a := range i.addrs {
		var network netip.Prefix // if it is unknown, all addresses count as one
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
			return r.iface == i.Name && r.ipv6 == routes[0].ipv6 // IPv4 if possible: a container can announce itself as a router of IPv6
		})

		var addrs []net.Addr
		if !known.down {
			addrs, _ = i.Addrs() // after an error it has just disappeared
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
