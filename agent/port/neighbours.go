package port

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// neighboursAge is how long the list of interfaces is normally cached.
	neighboursAge = 5 * time.Second
	// neighboursRetry is how long the list of interfaces is cached when it doesn't cover an
	// address, because that address's network may just have come up.
	neighboursRetry = time.Second
)

// Neighbours knows which addresses are on a network that this host is attached to. These are:
//
//   - loopback addresses, and the host's own addresses
//   - addresses in a private (RFC 1918, RFC 4193) or link-local prefix of an interface that is up.
//     If NewNeighbours was given an interface, only that one is considered, and otherwise every
//     interface that leads to a LAN (see namesOnLAN).
//
// If a link-local address has a zone, the zone must be one of these interfaces, because all links
// use the same prefix. A prefix that covers a single address has no neighbours. Neighbours rereads
// the interfaces when they may have changed. Its methods may be called from any goroutine.
type Neighbours struct {
	iface string                  // constant; empty means all LAN interfaces
	read  func() ([]iface, error) // constant
	state atomic.Pointer[neighbourhood]
}

// neighbourhood is the result of reading the interfaces. It is constant.
type neighbourhood struct {
	at       time.Time
	own      []netip.Addr
	prefixes []netip.Prefix
	links    []string // names of the interfaces that have these prefixes
}

// NewNeighbours returns the neighbours on the named interface, or on all LAN interfaces if the name
// is empty.
func NewNeighbours(iface string) *Neighbours {
	return &Neighbours{iface: iface, read: readIfaces}
}

// Has reports whether a is on a network of this host.
func (n *Neighbours) Has(a netip.Addr) bool {
	a = a.Unmap()
	return a.IsLoopback() || n.recent(neighboursAge).has(a) || n.recent(neighboursRetry).has(a)
}

// IsLink reports whether the named interface leads to one of the networks whose hosts are
// neighbours.
func (n *Neighbours) IsLink(name string) bool {
	return slices.Contains(n.recent(neighboursRetry).links, name)
}

// HasFamily reports whether this host has a global unicast address in the same IP family as a.
func (n *Neighbours) HasFamily(a netip.Addr) bool {
	return slices.ContainsFunc(n.recent(neighboursRetry).own, func(own netip.Addr) bool {
		return own.Is4() == a.Unmap().Is4() && own.IsGlobalUnicast()
	})
}

// Check returns an error, with a hint for the user, if a is not on one of this host's networks.
func (n *Neighbours) Check(a netip.Addr) error {
	if n.Has(a) {
		return nil
	}
	return notOnNetwork(a)
}

func notOnNetwork(a netip.Addr) error {
	return fmt.Errorf(`%s is on another subnet or a public network; hint: to allow it, remove -open and pair the hosts with "scagent invite", or use -insecure`, a)
}

// CheckOwn returns an error if neighbours can't reach this host at its own address a. The address
// must be loopback, or on one of the networks whose hosts are neighbours.
func (n *Neighbours) CheckOwn(a netip.Addr) error {
	a = a.Unmap().WithZone("")
	if a.IsLoopback() || n.recent(neighboursRetry).attached(a) {
		return nil
	}
	return notOnNetwork(a)
}

// Networks lists the prefixes of this host's networks, for display. It omits the IPv6 link-local
// prefix, which every link has. The text is empty if this host has no neighbours.
func (n *Neighbours) Networks() string {
	var text []string
	for _, p := range n.recent(neighboursRetry).prefixes {
		if !p.Addr().Is6() || !p.Addr().IsLinkLocalUnicast() {
			text = append(text, p.String())
		}
	}
	return strings.Join(text, ", ")
}

func (h *neighbourhood) has(a netip.Addr) bool {
	if a.Zone() != "" && !slices.Contains(h.links, a.Zone()) {
		return false
	}
	a = a.WithZone("")
	return slices.Contains(h.own, a) || h.attached(a)
}

func (h *neighbourhood) attached(a netip.Addr) bool {
	return isLocal(a) && slices.ContainsFunc(h.prefixes, func(p netip.Prefix) bool { return p.Contains(a) })
}

func isLocal(a netip.Addr) bool { return a.IsPrivate() || a.IsLinkLocalUnicast() }

// recent returns a neighbourhood that is no older than age, and rereads the interfaces if
// necessary. If they can't be read, it keeps the previous contents.
func (n *Neighbours) recent(age time.Duration) *neighbourhood {
	old := n.state.Load()
	now := time.Now()
	if old != nil && now.Sub(old.at) <= age {
		return old
	}

	h := &neighbourhood{at: now}
	all, err := n.read()
	if err != nil && old != nil {
		h.own = old.own
		h.prefixes = old.prefixes
		h.links = old.links
	}
	for _, i := range all {
		h.own = append(h.own, i.addrs...)
	}

	lan, _ := selectIfaces(all, n.iface)
	for _, i := range lan {
		h.links = append(h.links, i.name)
		for _, p := range i.prefixes {
			if isLocal(p.Addr()) && !p.IsSingleIP() && !slices.Contains(h.prefixes, p.Masked()) {
				h.prefixes = append(h.prefixes, p.Masked())
			}
		}
	}

	n.state.Store(h)
	return h
}
