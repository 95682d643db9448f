package membership

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/packet"
)

// A node is identified by its key, not by its address. The address by which memberlist knows it is
// therefore made up, and never changes: the prefix fd5c:a600:: followed by the first 8 bytes of
// SHA-256(id), with port 44201. The real addresses at which the node can be reached are called its
// endpoints. They are part of its metadata and may change while it runs, and route.go chooses among
// them.

// MaxEndpoints is the maximum number of addresses that a member announces in Member.Endpoints.
const MaxEndpoints = 4

// gossipPrefix is the common prefix of the made-up addresses that GossipAddr returns.
var gossipPrefix = [16]byte{0xfd, 0x5c, 0xa6, 0}

// GossipAddr is for scagent's own use. It returns the made-up address by which memberlist knows the
// node with the given id. The address is only an identifier, and can't be dialled.
func GossipAddr(id string) netip.AddrPort { return addrOfTag(TagOf(id)) }

// isGossipAddr reports whether a is the result of GossipAddr.
func isGossipAddr(a netip.AddrPort) bool {
	ip := a.Addr().As16()
	return [8]byte(ip[:8]) == [8]byte(gossipPrefix[:8])
}

// tagOfAddr extracts a node's tag (see TagOf) from its GossipAddr. Encrypted packets identify their
// sender by this tag.
func tagOfAddr(a netip.AddrPort) [8]byte {
	ip := a.Addr().As16()
	return [8]byte(ip[8:])
}

// appendEndpoints appends the number of endpoints, then for each the length of its address (4 or 16),
// the address and the port.
func appendEndpoints(b []byte, endpoints []netip.AddrPort) []byte {
	b = append(b, byte(len(endpoints)))
	for _, e := range endpoints {
		b = packet.AppendText(b, e.Addr().AsSlice())
		b = binary.BigEndian.AppendUint16(b, e.Port())
	}
	return b
}

// readEndpoints is the reverse of appendEndpoints.
func readEndpoints(r *packet.Reader) (list []netip.AddrPort) {
	n := r.Byte()
	if n == 0 || n > MaxEndpoints {
		r.Fail()
	}

	for range n {
		ip, ok := netip.AddrFromSlice(r.Bytes(uint64(r.Byte())))
		port := r.Bytes(2)
		if !ok || port == nil {
			r.Fail()
			return nil
		}
		list = append(list, netip.AddrPortFrom(ip.Unmap(), binary.BigEndian.Uint16(port)))
	}
	return list
}

// checkEndpoints returns an error if a node cannot announce the list.
func checkEndpoints(list []netip.AddrPort) error {
	if len(list) == 0 || len(list) > MaxEndpoints {
		return fmt.Errorf("%d endpoints: expected 1 to %d", len(list), MaxEndpoints)
	}
	for _, e := range list {
		if err := checkHostAddr(e); err != nil {
			return fmt.Errorf("endpoint %v: %w", e, err)
		}
	}
	return nil
}

// SetEndpoints is for scagent's own use. It replaces the addresses at which others reach this node,
// best first. Other members learn of the change within about a second. It returns an error unless
// list contains 1 to [MaxEndpoints] valid host addresses.
func (p *Pool) SetEndpoints(list []netip.AddrPort) error {
	list = normalizeEndpoints(list)
	if err := checkEndpoints(list); err != nil {
		return fmt.Errorf("membership: %w", err)
	}

	changed := p.changeMeta(func(m *meta) { m.endpoints = list })
	if !changed {
		return nil
	}

	p.log.Info("membership: this host's addresses changed", "addrs", list)
	p.changeRoster(func(r *roster) { // the preferred endpoint of each member may change
		for id := range r.nodes {
			r.dirty[id] = struct{}{}
		}
	})
	return nil
}

// SetClosed is for scagent's own use. It announces whether other members are unable to connect to
// this node (see Member.Closed), and reports whether the value changed.
func (p *Pool) SetClosed(closed bool) bool { return p.changeMeta(func(m *meta) { m.closed = closed }) }

// Endpoints is for scagent's own use. It returns the addresses at which this node tries to reach
// the member with the given id, best first. It returns an error if there is no such member, or if
// none of its addresses is usable from this host.
func (p *Pool) Endpoints(id string) ([]netip.AddrPort, error) {
	m, ok := p.Member(id)
	if !ok {
		return nil, fmt.Errorf("host %s isn't a member of the pool", id)
	}

	if list := p.endpointsOf(guard.Name(m.ID, m.Boot)); len(list) > 0 {
		return list, nil
	}

	list, err := p.usableEndpoints(m.Endpoints)
	if len(list) == 0 && err == nil {
		err = errUnreachable
	}
	return list, err
}

// Normalize is for scagent's own use. It returns a in a form that can be compared with ==, by
// removing any zone and converting an IPv4-mapped IPv6 address to IPv4.
func Normalize(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(a.Addr().Unmap().WithZone(""), a.Port())
}

func normalizeEndpoints(list []netip.AddrPort) []netip.AddrPort {
	normal := make([]netip.AddrPort, len(list))
	for i, e := range list {
		normal[i] = Normalize(e)
	}
	return normal
}

// ownEndpoints returns the endpoints of this node.
func (p *Pool) ownEndpoints() []netip.AddrPort { return p.local.about.Load().endpoints }

// errUnreachable is returned if no endpoint of a member is usable. It is a net.OpError, so that callers
// treat it like a dial without an answer.
var errUnreachable error = &net.OpError{Op: "dial", Net: "tcp", Err: errors.New("none of its addresses is reachable from this host")}

// usableEndpoints returns the endpoints of another node that this node may use, best first, or an
// error if it may use none. It omits addresses that this node has too, because the other node must
// have them on a different private network. If that removes all endpoints, the list is empty and
// the error is nil.
func (p *Pool) usableEndpoints(endpoints []netip.AddrPort) ([]netip.AddrPort, error) {
	var list []netip.AddrPort
	err := errUnreachable
	for _, e := range endpoints {
		if why := p.checkAddr(e); why != nil {
			err = fmt.Errorf("address %v: %w", e, why)
		} else {
			list = append(list, e)
		}
	}
	if len(list) == 0 {
		return nil, err
	}

	own := p.ownEndpoints()
	list = slices.DeleteFunc(list, func(e netip.AddrPort) bool { return slices.Contains(own, e) })

	if rank := p.config.Rank; rank != nil && len(list) > 1 {
		reachable := slices.DeleteFunc(slices.Clone(list), func(e netip.AddrPort) bool { return rank(e.Addr()) < 0 })
		if len(reachable) > 0 {
			list = reachable
		}
		slices.SortStableFunc(list, func(a, b netip.AddrPort) int { return rank(a.Addr()) - rank(b.Addr()) })
	}
	return list, nil
}

// processOf returns a copy of the process with the given memberlist name. If the name is unknown,
// it returns an empty process and false.
func (p *Pool) processOf(name string) (process, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if proc := p.roster.find(name); proc != nil {
		return *proc, true
	}
	return process{meta: &meta{}}, false
}

// addrOf returns the preferred endpoint of a process.
func (p *Pool) addrOf(name string) (netip.AddrPort, bool) {
	if proc, ok := p.processOf(name); ok {
		return p.bestEndpoint(proc.meta), true
	}
	return netip.AddrPort{}, false
}

// endpointsOf returns the addresses at which to try a process, best first. It begins with the
// usable endpoints from the process's latest announcement. The endpoints from its first
// announcement follow, because any member can forge a later one. Last come the addresses at which
// the node answered when this node joined.
func (p *Pool) endpointsOf(name string) []netip.AddrPort {
	proc, _ := p.processOf(name)
	latest, first := proc.meta.endpoints, proc.firstEndpoints
	list, _ := p.usableEndpoints(latest)

	var more []netip.AddrPort
	if !slices.Equal(latest, first) {
		more, _ = p.usableEndpoints(first)
	}
	if node, _, ok := guard.SplitName(name); ok {
		more = append(more, p.AnsweredAt(node)...)
	}

	for _, e := range more {
		if !slices.Contains(list, e) {
			list = append(list, e)
		}
	}
	return list
}
