package membership

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"net/netip"
	"reflect"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"
)

const (
	minPacketBytes = 2
	maxPacketBytes = 1500
)

// Limits on incarnations. An accusation is a message that another node is suspect or dead. That node refutes it
// by announcing the incarnation of the accusation plus one. The limit for announcements is therefore higher, so
// that every accepted accusation can be refuted. The limits also prevent incarnations from wrapping around.
const (
	maxAccusedIncarnation   = 1 << 31
	maxAnnouncedIncarnation = 1<<31 + 1<<30
)

// guard checks received messages before memberlist reads them. It is constant and safe for concurrent
// use.
type guard struct {
	label []byte // start of every packet and stream: header and memberlist label
	vsn   []byte // protocol versions that a node must support

	oldLabel        []byte                    // label of gossip version 1
	oldVersionReply string                    // error sent to nodes of that version
	onOldVersion    func(from netip.AddrPort) // called for each such node
	// isMember reports whether a name in gossip is that of a live member.
	isMember func(name string) bool
	// onPing is called for each ping with the sender's name and source address.
	onPing func(from string, source netip.AddrPort)
	// onState is called for suspicions that memberlist has accepted, and for all announcements of
	// live processes. from is the suspecting process.
	onState func(k messageType, name, from string, incarnation uint32)
}

func newGuard(conf *memberlist.Config, isMember func(string) bool, onState func(k messageType, name, from string, incarnation uint32)) *guard {
	label := append([]byte{byte(msgLabel), byte(len(conf.Label))}, conf.Label...)
	return &guard{
		label: label, vsn: conf.BuildVsnArray(), isMember: isMember, onState: onState,
		onPing: func(string, netip.AddrPort) {}, onOldVersion: func(netip.AddrPort) {},
	}
}

// checkPacket checks a packet from a source. It returns the bytes for memberlist, which share memory
// with b, or a rejection.
//
// It changes a packet in two ways. First, it verifies and removes the checksum. Second, it turns memberlist's
// leave messages into accusations by another node. Leave messages can be forged, and the victim could not refute
// them, because memberlist does not gossip to nodes that left. It can refute an accusation. Nodes that really
// leave announce it with mailLeave, see roster.
func (g *guard) checkPacket(b []byte, from netip.AddrPort) ([]byte, error) {
	if len(b) < minPacketBytes || len(b) > maxPacketBytes {
		return nil, reasonSize
	}
	body, ok := bytes.CutPrefix(b, g.label)
	if !ok {
		return nil, reasonLabel
	}
	if len(body) >= 5 && messageType(body[0]) == msgCRC {
		if crc32.ChecksumIEEE(body[5:]) != binary.BigEndian.Uint32(body[1:]) {
			return nil, reasonChecksum
		}
		n := copy(body, body[5:])
		body = body[:n]
	}
	if err := eachMessage(body, func(m []byte) error { return g.checkMessage(m, from) }); err != nil {
		return nil, err
	}
	return b[:len(g.label)+len(body)], nil
}

// eachMessage calls each for the parts of a compound message, or else for the message itself.
func eachMessage(b []byte, each func([]byte) error) error {
	if len(b) > 0 && messageType(b[0]) == msgCompound {
		return compoundParts(b[1:], each)
	}
	return each(b)
}

// packetMessages has the types of the messages that packets may contain, except user messages.
var packetMessages = map[messageType]reflect.Type{
	msgPing: reflect.TypeFor[ping](), msgIndirectPing: reflect.TypeFor[indirectPing](), msgAck: reflect.TypeFor[ack](), msgNack: reflect.TypeFor[nack](),
	msgSuspect: reflect.TypeFor[accusation](), msgDead: reflect.TypeFor[accusation](), msgAlive: reflect.TypeFor[alive](),
}

// checkMessage checks a message that is not a compound message.
func (g *guard) checkMessage(b []byte, from netip.AddrPort) error {
	if len(b) == 0 {
		return reasonForm
	}
	k := messageType(b[0])
	if k == msgUser {
		return nil // checked by decodeUserMessage
	}
	if packetMessages[k] == nil {
		return reasonType
	}
	m := reflect.New(packetMessages[k]).Interface()
	if n, err := parse(b[1:], m); err != nil || 1+n < len(b) {
		return reasonForm
	}
	switch m := m.(type) {
	case *ping:
		return g.checkPing(m, from)
	case *indirectPing:
		// The target must be a member, so that a node cannot be made to ping third parties.
		if !validGossipName(m.Node) || !g.isMember(m.Node) || addrPort(m.Target, m.Port) != GossipAddr(m.Node[:idChars]) {
			return reasonTarget
		}
		return g.checkPing(&m.ping, from)
	case *accusation:
		if m.Incarnation > maxAccusedIncarnation {
			return reasonIncarnation
		}
		if !validGossipName(m.Node) || !validGossipName(m.From) {
			return reasonName
		}
		if k == msgDead && m.Node == m.From {
			m.From = otherName(m.From)
			copy(b[1:], encodeFields(m))
		}
	case *alive:
		return g.acceptAlive(m.Node, &m.nodeFields)
	}
	return nil
}

// checkPing ensures that the ack goes to the sender's address in gossip.
func (g *guard) checkPing(m *ping, from netip.AddrPort) error {
	if !validGossipName(m.Node) || !validGossipName(m.SourceNode) {
		return reasonName
	}
	if addrPort(m.SourceAddr, m.SourcePort) != GossipAddr(m.SourceNode[:idChars]) {
		return reasonSource
	}
	g.onPing(m.SourceNode, from)
	return nil
}

// checkAlive checks the announcement of a live node. NotifyAlive checks the metadata and the addresses.
func (g *guard) checkAlive(name string, m *nodeFields) error {
	switch {
	case m.Incarnation > maxAnnouncedIncarnation:
		return reasonIncarnation
	case !validGossipName(name):
		return reasonName
	case !bytes.Equal(m.Vsn, g.vsn):
		return reasonVersion
	case m.Port == 0: // memberlist would replace it
		return reasonAddress
	}
	return nil
}

// acceptAlive checks an announcement, and reports it before memberlist reads it.
func (g *guard) acceptAlive(name string, m *nodeFields) error {
	err := g.checkAlive(name, m)
	if err == nil {
		g.onState(msgAlive, name, "", m.Incarnation)
	}
	return err
}

// otherName returns a name of the same length that belongs to no node.
func otherName(name string) string {
	if name[0] == 'a' {
		return "b" + name[1:]
	}
	return "a" + name[1:]
}

// addrPort returns a normalized address, which can be compared with ==. It is invalid if ip is not an IP address.
func addrPort(ip []byte, port uint16) netip.AddrPort {
	a, _ := netip.AddrFromSlice(ip)
	return netip.AddrPortFrom(a.Unmap(), port)
}

// reportSuspicions reports the suspicions in a packet that memberlist sends. memberlist has no callback for
// suspicions, but it retransmits those that it has accepted.
//
// The end of a suspicion is reported by acceptAlive, when an announcement with a higher incarnation arrives.
// memberlist accepts every such announcement, but does not always retransmit it: a broadcast in its queue can
// replace an unrelated one of the same length.
func (g *guard) reportSuspicions(b []byte) {
	body, _ := bytes.CutPrefix(b, g.label)
	if len(body) >= 5 && messageType(body[0]) == msgCRC {
		body = body[5:]
	}
	eachMessage(body, func(part []byte) error { // never fails for memberlist's own packets
		if len(part) > 0 && messageType(part[0]) == msgSuspect {
			var m accusation
			if codec.NewDecoderBytes(part[1:], msgpackHandle).Decode(&m) == nil {
				g.onState(msgSuspect, m.Node, m.From, m.Incarnation)
			}
		}
		return nil
	})
}
