package membership

import (
	"errors"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/packet"
	"github.com/scagent/scagent/membership/poolerr"
)

// This file lists the numbers of this package's messages in gossip, and those that mark relayed packets.
// Package guard lists the numbers of memberlist's messages.

// mailType is the first byte of a user message:
//
//	size  field
//	1     type, a mailType
//	1+n   name in gossip of the sender, after its length
//	8     random id, which detects duplicates; mailLatest: version, big-endian, from 1;
//	      missing in messages to one member
//	...   payload; mailLeave: name in gossip of the process that left, which is the sender or
//	      was removed by it; mailFigures: see figures.go
type mailType byte

const (
	mailDirect    mailType = 1 // Pool.Send
	mailBroadcast mailType = 2 // Pool.Broadcast
	mailLeave     mailType = 3 // leave message: Pool.Leave and Pool.ForceLeave
	mailLatest    mailType = 4 // Pool.BroadcastLatest

	mailAskFigures mailType = 5 // Pool.AskFigures
	mailFigures    mailType = 6 // the answer
)

// isDirect reports whether messages of this type go to one member. They have no id.
func (t mailType) isDirect() bool { return t == mailDirect || t == mailAskFigures || t == mailFigures }

// sectionRemoved is a type of section in the user state of a push/pull, see removed.go.
const sectionRemoved = 1

// The first byte of a packet that a relay forwards. The sealed packet, whose first byte is 1, follows the
// header.
const (
	packetForClient = 0x52 // to a relay: then 8 bytes, the tag of the receiving node
	packetForwarded = 0x53 // from a relay to the receiving node

	relayHeaderBytes = 9 // of packetForClient
)

// ErrMessageTooLarge is returned by Send, Broadcast and BroadcastLatest.
var ErrMessageTooLarge = errors.New("message too large for gossip")

// ErrUnknownMember is returned if no member has the given id or name.
var ErrUnknownMember = poolerr.ErrUnknownMember

type messageID [8]byte

// userMessage is a decoded user message. payload shares memory with the encoded form.
type userMessage struct {
	typ     mailType
	from    string // name in gossip
	id      messageID
	payload []byte
}

func (m *userMessage) encode() []byte {
	b := make([]byte, 0, 2+len(m.from)+len(m.id)+len(m.payload))
	b = packet.AppendText(append(b, byte(m.typ)), m.from)
	if !m.typ.isDirect() {
		b = append(b, m.id[:]...)
	}
	return append(b, m.payload...)
}

func decodeUserMessage(b []byte) (m userMessage, ok bool) {
	r := &packet.Reader{Rest: b}
	m.typ = mailType(r.Byte())
	m.from = r.Text()

	switch m.typ {
	case mailDirect, mailAskFigures, mailFigures:
	case mailBroadcast, mailLeave, mailLatest:
		copy(m.id[:], r.Bytes(uint64(len(m.id))))
	default:
		return userMessage{}, false
	}

	if r.Bad || !guard.ValidName(m.from) {
		return userMessage{}, false
	}
	if m.typ == mailLeave && !guard.ValidName(string(r.Rest)) {
		return userMessage{}, false
	}
	m.payload = r.Rest
	return m, true
}
