package guard

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"net/netip"
	"reflect"
	"slices"
	"time"
)

const (
	minPacketBytes = 2
	MaxPacketBytes = 1500
)

// Limits on incarnations. An accusation is a message that another node is suspect or dead. That node refutes it
// by announcing the incarnation of the accusation plus one. The limit for announcements is therefore higher, so
// that every accepted accusation can be refuted. The limits also prevent incarnations from wrapping around.
const (
	MaxAccusedIncarnation   = 1 << 31
	MaxAnnouncedIncarnation = 1<<31 + 1<<30
)

// CheckPacket checks a received packet. It returns the bytes to pass to memberlist, which share
// memory with b, or a Reason for rejecting it. It returns no bytes if the packet contains only
// echoes (see echo.go).
//
// It changes the packet in four ways:
//
//   - It verifies and removes the checksum.
//   - It removes echoes.
//   - It turns memberlist's leave messages into death reports from another node. A leave message
//     can be forged, and the victim couldn't refute it, because memberlist doesn't gossip to nodes
//     that left. The victim can refute a death report. Nodes that really leave announce it in a
//     user message.
//   - It turns a death report into a suspicion if the reporting process was recently cut off.
func (g *Guard) CheckPacket(b []byte, from netip.AddrPort) ([]byte, error) {
	if len(b) < minPacketBytes || len(b) > MaxPacketBytes {
		return nil, ReasonSize
	}
	body, ok := bytes.CutPrefix(b, g.Label)
	if !ok {
		return nil, ReasonLabel
	}

	if hasChecksum(body) {
		if crc32.ChecksumIEEE(body[checksumBytes:]) != binary.BigEndian.Uint32(body[1:]) {
			return nil, ReasonChecksum
		}
		n := copy(body, body[checksumBytes:])
		body = body[:n]
	}

	body, hasNews := g.echoes.remove(body, time.Now())
	if !hasNews {
		return nil, nil
	}

	if err := eachMessage(body, func(m []byte) error { return g.checkMessage(m, from) }); err != nil {
		return nil, err
	}
	return b[:len(g.Label)+len(body)], nil
}

// checksumBytes is the size of the type MsgCRC and the checksum after it.
const checksumBytes = 5

func hasChecksum(body []byte) bool {
	return len(body) >= checksumBytes && MessageType(body[0]) == MsgCRC
}

// eachMessage calls each for the parts of a compound message, or else for the message itself.
func eachMessage(b []byte, each func([]byte) error) error {
	if len(b) > 0 && MessageType(b[0]) == MsgCompound {
		return compoundParts(b[1:], each)
	}
	return each(b)
}

// packetMessages maps each type of message that a packet may contain, except user messages, to the
// struct that it decodes into.
var packetMessages = map[MessageType]reflect.Type{
	MsgPing:         reflect.TypeFor[ping](),
	MsgIndirectPing: reflect.TypeFor[indirectPing](),
	MsgAck:          reflect.TypeFor[ack](),
	MsgNack:         reflect.TypeFor[nack](),
	MsgSuspect:      reflect.TypeFor[accusation](),
	MsgDead:         reflect.TypeFor[accusation](),
	MsgAlive:        reflect.TypeFor[alive](),
}

// checkMessage checks a message that is not a compound message.
func (g *Guard) checkMessage(b []byte, from netip.AddrPort) error {
	if len(b) == 0 {
		return ReasonForm
	}

	k := MessageType(b[0])
	if k == MsgUser {
		return nil // the receiver of user messages checks it
	}
	if packetMessages[k] == nil {
		return ReasonType
	}

	m := reflect.New(packetMessages[k]).Interface()
	if n, err := parse(b[1:], m); err != nil || 1+n < len(b) {
		return ReasonForm
	}

	switch m := m.(type) {
	case *ping:
		return g.checkPing(m, from)
	case *indirectPing:
		// The target must be a member, so that a node cannot be made to ping third parties.
		if !ValidName(m.Node) || !g.IsMember(m.Node) || AddrPort(m.Target, m.Port) != g.AddrOf(m.Node[:IDChars]) {
			return ReasonTarget
		}
		return g.checkPing(&m.ping, from)
	case *ack:
		if len(m.Payload) > 0 && g.OnAck != nil {
			g.OnAck(m.Payload)
		}
	case *accusation:
		if m.Incarnation > MaxAccusedIncarnation {
			return ReasonIncarnation
		}
		if !ValidName(m.Node) || !ValidName(m.From) {
			return ReasonName
		}

		if k == MsgDead && m.Node == m.From {
			m.From = otherName(m.From)
			copy(b[1:], encodeFields(m))
		} else if k == MsgDead && g.WasCutOff(m.From) {
			b[0] = byte(MsgSuspect)
		}
	case *alive:
		return g.acceptAlive(m.Node, &m.nodeFields)
	}
	return nil
}

// checkPing rejects a ping unless its ack would go to the sender's own memberlist address.
func (g *Guard) checkPing(m *ping, from netip.AddrPort) error {
	if !ValidName(m.Node) || !ValidName(m.SourceNode) {
		return ReasonName
	}
	if AddrPort(m.SourceAddr, m.SourcePort) != g.AddrOf(m.SourceNode[:IDChars]) {
		return ReasonSource
	}

	g.OnPing(m.SourceNode, from)
	return nil
}

// checkAlive checks the announcement of a live node. NotifyAlive checks the metadata and the addresses.
func (g *Guard) checkAlive(name string, m *nodeFields) error {
	switch {
	case m.Incarnation > MaxAnnouncedIncarnation:
		return ReasonIncarnation
	case !ValidName(name):
		return ReasonName
	case !bytes.Equal(m.Vsn, g.Versions):
		return ReasonVersion
	case m.Port == 0: // memberlist would replace it
		return ReasonAddress
	}
	return nil
}

// acceptAlive checks an announcement and, if it is valid, reports it to OnState before memberlist
// reads it.
func (g *Guard) acceptAlive(name string, m *nodeFields) error {
	err := g.checkAlive(name, m)
	if err == nil {
		g.OnState(MsgAlive, name, "", m.Incarnation)
	}
	return err
}

// otherName returns a name that is as long as name, but belongs to no node.
func otherName(name string) string {
	if name[0] == 'a' {
		return "b" + name[1:]
	}
	return "a" + name[1:]
}

// ObserveSent inspects a packet that memberlist is sending. It remembers the announcements, to
// recognize their echoes, and reports new announcements, deaths and suspicions to OnState and
// OnFirstSent.
func (g *Guard) ObserveSent(b []byte) {
	body := g.bodyOf(b)

	for _, fresh := range g.echoes.noteSent(body, time.Now()) {
		g.reportFirstSent(fresh)
	}
	g.reportSuspicions(body)
}

// reportFirstSent reports an announcement or a death report that memberlist has not sent lately.
func (g *Guard) reportFirstSent(message []byte) {
	var name string
	if m, ok := announcementOf(message); ok {
		// A process's first announcement arrives before the process is known, and later copies are
		// dropped as echoes. Its incarnation can therefore be reported only here, when memberlist
		// passes the announcement on.
		g.OnState(MsgAlive, m.Node, "", m.Incarnation)
		name = m.Node
	} else {
		var death accusation
		decodeFields(message[1:], &death) // never fails for memberlist's own messages
		name = death.Node
	}

	if g.OnFirstSent != nil {
		g.OnFirstSent(name, slices.Concat(g.Label, message))
	}
}

// reportSuspicions reports the suspicions among the messages that memberlist sends. memberlist has no callback for
// suspicions, but it retransmits those that it has accepted.
//
// The end of a suspicion is reported by acceptAlive, when an announcement with a higher incarnation arrives.
// memberlist accepts every such announcement, but does not always retransmit it: a broadcast in its queue can
// replace an unrelated one of the same length.
func (g *Guard) reportSuspicions(body []byte) {
	eachMessage(body, func(part []byte) error { // never fails for memberlist's own packets
		if isSuspicion(part) {
			var m accusation
			if _, err := decodeFields(part[1:], &m); err == nil {
				g.OnState(MsgSuspect, m.Node, m.From, m.Incarnation)
			}
		}
		return nil
	})
}
