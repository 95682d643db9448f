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
	// neighboursAge is the maximum age of the list of interfaces for most purposes.
	neighboursAge = 5 * time.Second
	// neighboursRetry is its maximum age for an unknown address, whose network may just have come
	// up.
	neighboursRetry = time.Second
)

// Neighbours knows which addresses are on a network of this host:
//
//   - loopback, and the host's own addresses
//   - those in a private (RFC 1918, RFC 4193) or link-local prefix of an interface that is up. If an interface
//     was named, only that one counts, otherwise all that lead to a LAN, see namesOnLAN.
//
// A link-local address with the name of an interface must be on one of these interfaces, because
// all links have the same prefix. A prefix of a single address has no neighbours. Neighbours reads
// the interfaces again when they may have changed. Its methods may be called from any goroutine.
type Neighbours struct {
	iface string                  // constant; empty: all on a LAN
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

// NewNeighbours returns the neighbours on the named interface, or on all if the name is empty.
func NewNeighbours(iface string) *Neighbours {
	return &Neighbours{iface: iface, read: readIfaces}
}

// Has reports whether a is on a network of this host.
func (n *Neighbours) Has(a netip.Addr) bool {
	a = a.Unmap()
	return a.IsLoopback() || n.recent(neighboursAge).has(a) || n.recent(neighboursRetry).has(a)
}

// IsLink reports whether the named interface leads to one of the networks.
func (n *Neighbours) IsLink(name string) bool {
	return slices.Contains(n.recent(neighboursRetry).links, name)
}

// HasFamily reports whether this host has a global address of the family of a.
func (n *Neighbours) HasFamily(a netip.Addr) bool {
	return slices.ContainsFunc(n.recent(neighboursRetry).own, func(own netip.Addr) bool {
		return own.Is4() == a.Unmap().Is4() && own.IsGlobalUnicast()
	})
}

// Check returns an error with the remedy if a is not on a network of this host.
func (n *Neighbours) Check(a netip.Addr) error {
	if n.Has(a) {
		return nil
	}
	return notOnNetwork(a)
}

func notOnNetwork(a netip.Addr) error {
	return fmt.Errorf(`%s is on another subnet or a public network; hint: to allow it, give all hosts the same secret (see "scagent secret new"), or use -insecure`, a)
}

// CheckOwn returns an error if neighbours cannot reach this host under its own address a, which
// must be loopback or on one of the networks.
func (n *Neighbours) CheckOwn(a netip.Addr) error {
	a = a.Unmap().WithZone("")
	if a.IsLoopback() || n.recent(neighboursRetry).attached(a) {
		return nil
	}
	return notOnNetwork(a)
}

// Networks returns the prefixes as text for people. It omits that of IPv6 link-local addresses,
// which every link has. The text is empty if this host has no neighbours.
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

// recent returns a neighbourhood that is not older than age. If the interfaces cannot be read, it
// has the contents of the last one.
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
