package membership

import (
	"crypto/sha256"
	"net/netip"
	"slices"
	"time"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/seal"
)

// A node that can't receive packets from others stays connected to up to two relays, and lists them
// in its metadata. If nothing has come directly from that node for 30 s, packets for it also go to
// all its relays, with a prefix in front of the sealed packet (see packetForClient). The node
// accepts the first copy, and drops the others as replays (see package seal).
//
// Pools without a secret have no relays, because they authorize packets by source address, which a
// relay would hide.

// MaxRelays is for scagent's own use. It is the maximum number of relays that forward traffic for
// one node.
const MaxRelays = 2

// Relays is for scagent's own use. It gives a Pool access to this node's relay connections, both to
// its own relays and from the nodes that use it as a relay. The methods must not block or retain
// the packet.
type Relays interface {
	// Deliver sends a packet to the node whose tag is given, if that node uses this one as a relay.
	// Otherwise it returns false.
	Deliver(to [8]byte, packet []byte) bool
	// Send passes a packet to all of this node's own relays, which forward it to the node whose tag
	// is given. It returns false if this node has no relays.
	Send(to [8]byte, packet []byte) bool
}

// TagOf is for scagent's own use. It returns a node's tag, the short form of its id that is used in
// packets. The tag is the first 8 bytes of the SHA-256 of the id.
func TagOf(id string) [8]byte {
	sum := sha256.Sum256([]byte(id))
	return [8]byte(sum[:])
}

// addrOfTag returns the GossipAddr of the node with a tag.
func addrOfTag(tag [8]byte) netip.AddrPort {
	ip := gossipPrefix
	copy(ip[8:], tag[:])
	return netip.AddrPortFrom(netip.AddrFrom16(ip), DefaultPort)
}

// SetRelays is for scagent's own use. It announces the ids of the relays through which others can
// reach this node. Only the first [MaxRelays] are used.
func (p *Pool) SetRelays(nodes []string) {
	tags := make([][8]byte, 0, MaxRelays)
	for _, id := range nodes[:min(len(nodes), MaxRelays)] {
		tags = append(tags, TagOf(id))
	}
	p.changeMeta(func(m *meta) { m.relays = tags })
}

// NodeOf is for scagent's own use. It returns the id of the node with the given tag (see [TagOf]),
// or false if no known node has that tag.
func (p *Pool) NodeOf(tag [8]byte) (string, bool) {
	if tag == tagOfAddr(p.transport.self) {
		return p.config.ID, true
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	id, ok := p.roster.tags[tag]
	return id, ok
}

// relaysOf returns the tags of a node's relays. closed is true if others can't connect to the node.
func (p *Pool) relaysOf(to [8]byte) (relays [][8]byte, closed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if proc := p.roster.current(p.roster.tags[to], time.Now()); proc != nil {
		return proc.meta.relays, proc.meta.isClosed()
	}
	return nil, false
}

// isClosed reports whether others cannot connect to the node.
func (m *meta) isClosed() bool { return m.closed || len(m.relays) > 0 }

// relay sends a sealed packet through relays, if the receiver cannot be reached directly or this node
// receives no packets at all. It is called if no packet has recently come directly from the receiver.
func (p *Pool) relay(to [8]byte, packet []byte) {
	relays, closed := p.relaysOf(to)
	if _, hears := p.transport.sources.Get(anyNode, sourceTTL); hears && !closed {
		return
	}

	p.config.Relays.Deliver(to, packet)
	if sent := p.config.Relays.Send(to, packet); !sent {
		p.sendToRelays(relays, to, packet)
	}
}

// sendToRelays sends a packet to the given relays of its receiver.
func (p *Pool) sendToRelays(relays [][8]byte, to [8]byte, packet []byte) {
	for _, r := range relays {
		p.sendPacket(r, slices.Concat([]byte{packetForClient}, to[:], packet))
	}
}

// sendPacket sends a datagram unchanged to the node with a tag, if there is a destination for it.
func (p *Pool) sendPacket(to [8]byte, packet []byte) {
	id, _ := p.NodeOf(to)
	if proc, ok := p.currentProcess(id); ok {
		if at, _, ok := p.transport.route(guard.Name(id, proc.boot), addrOfTag(to)); ok {
			p.transport.write(packet, at)
		}
	}
}

// PassOn is for scagent's own use. It forwards a packet from a node that uses this node as a relay.
// to is the tag of the receiver (see [TagOf]). Packets that weren't encrypted by a member of the
// pool are dropped.
func (p *Pool) PassOn(to [8]byte, packet []byte) {
	if to == tagOfAddr(p.transport.self) {
		p.TakeRelayed(packet)
		return
	}

	if allowed := p.transport.mayForward(to, packet); !allowed {
		return
	}
	if delivered := p.config.Relays.Deliver(to, packet); delivered {
		return
	}

	if relays, _ := p.relaysOf(to); len(relays) > 0 {
		p.sendToRelays(relays, to, packet)
		return
	}
	p.sendPacket(to, append([]byte{packetForwarded}, packet...))
}

// TakeRelayed is for scagent's own use. It handles a gossip packet for this node that arrived over
// the connection to a relay.
func (p *Pool) TakeRelayed(packet []byte) {
	p.transport.receive(packet, netip.AddrPort{})
}

// mayForward checks a packet that this node is asked to forward. It accepts only packets sealed by the pool's
// nodes, each once, at the same rate per sender as received packets.
func (t *transport) mayForward(to [8]byte, packet []byte) bool {
	_, err := t.forwardSealer.Open(nil, packet, addrOfTag(to))
	if err == nil {
		err = t.forwardLimits.Allow(addrOfTag(seal.SenderOf(packet)), time.Now())
	}
	if err != nil {
		t.pool.counters.Add(guard.ReasonRelay)
	}
	return err == nil
}

// RelaysOf is for scagent's own use. It returns the ids of the relays that forward traffic for the
// given node, which may be this node.
func (p *Pool) RelaysOf(node string) (ids []string) {
	tags := p.local.about.Load().relays
	if node != p.config.ID {
		tags, _ = p.relaysOf(TagOf(node))
	}

	for _, tag := range tags {
		if id, ok := p.NodeOf(tag); ok {
			ids = append(ids, id)
		}
	}
	return ids
}
