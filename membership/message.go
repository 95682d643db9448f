package membership

import (
	"errors"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/packet"
	"github.com/scagent/scagent/membership/poolerr"
)

// This file defines scagent's own messages inside gossip, which memberlist calls user messages, and
// the prefixes of relayed packets. Package guard lists the types of memberlist's messages.

// mailType is the first byte of a user message, which has this layout:
//
//	size  field
//	1     type, a mailType
//	1+n   sender's memberlist name, preceded by its length
//	8     random id, which detects duplicates; for mailLatest, a big-endian version from 1;
//	      missing in messages to one member
//	...   payload
//
// The payload of mailLeave is the memberlist name of the process that left, which is either the
// sender or a process that the sender removed. The payload of mailFigures is described in
// figures.go. For mailDirect, mailBroadcast and mailLatest, the payload's first byte says what it
// is: 1 announces a run, 2 signals a new secret (and is the whole payload), 3 is the head of an
// event log, 4 a call, and 5 a meeting.
//
// User messages are sent in packets. They are sent in streams instead to a node that has answered
// three probes in a row only over TCP (see udp.go).
type mailType byte

const (
	mailDirect    mailType = 1 // Pool.Send
	mailBroadcast mailType = 2 // Pool.Broadcast
	mailLeave     mailType = 3 // leave message: Pool.Leave and Pool.ForceLeave
	mailLatest    mailType = 4 // Pool.BroadcastLatest

	mailAskFigures mailType = 5 // Pool.AskFigures
	mailFigures    mailType = 6 // the answer to mailAskFigures
)

// isDirect reports whether messages of this type go to one member. They have no id.
func (t mailType) isDirect() bool { return t == mailDirect || t == mailAskFigures || t == mailFigures }

// sectionRemoved is the type of the section that lists removed processes in a push/pull's user
// state (see removed.go).
const sectionRemoved = 1

// A relayed packet begins with one of these prefixes, followed by the sealed packet, whose own
// first byte is 1.
const (
	packetForClient = 0x52 // sent to a relay; followed by the receiver's 8-byte tag
	packetForwarded = 0x53 // passed on by a relay to the receiver

	relayHeaderBytes = 9 // size of packetForClient and the tag
)

// ErrMessageTooLarge is for scagent's own use. [Pool.Send], [Pool.Broadcast] and
// [Pool.BroadcastLatest] return it for a message that exceeds their size limit.
var ErrMessageTooLarge = errors.New("message too large for gossip")

// ErrUnknownMember is returned if no member has the given id or name.
var ErrUnknownMember = poolerr.ErrUnknownMember

type messageID [8]byte

// userMessage is a decoded user message. payload shares memory with the encoded form.
type userMessage struct {
	typ     mailType
	from    string // the sender's memberlist name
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
