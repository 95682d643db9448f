package reach

import (
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
)

// The first byte of a gossip user message is its type. Numbers are appended and never reused.
//
// Any of these messages may be lost. Announcements and meetings go to one member, MessageRotated to
// all, and calls and MessageBus to either. An open link replaces an announcement and the first try
// of a call. The other messages use gossip even if there is a link.
const (
	MessageAnnounce = 1 // a master needs a link to a worker; layout in announce.go
	MessageRotated  = 2 // there may be a newer secret
	MessageBus      = 3 // package bus defines the other bytes
	MessageCall     = 4 // a request for a connection, see below
	MessageMeet     = 5 // a request for a connection to a relay, see meet.go
)

// A call is a message that asks a node to connect to the sender. It travels on the link between
// the two nodes, or as a gossip user message:
//
//	offset  size  field
//	0       1     type, MessageCall
//	1       16    token, see port.Expect
//	17      5     first 5 bytes of the id of the addressed node
const (
	callToken  = 1  // offset in both a call and a meeting
	callNode   = 17 // offset in both a call and a meeting
	callLength = 22
)

// nodePrefixBytes is the number of bytes of a node id by which a message addresses the node.
const nodePrefixBytes = 5

// Handle handles a gossip user message of another node. It does not block. It counts
// messages that are malformed or of an unknown type.
func (c *Connector) Handle(from string, msg []byte) {
	switch {
	case len(msg) == 0:
		c.BadMessages.Add(1)
	case msg[0] == MessageRotated && len(msg) == 1 && c.Secured():
		c.Rotated()
	case msg[0] == MessageBus:
		c.Heard(from, msg[1:])
	case msg[0] == MessageAnnounce && len(msg) >= announceHead && (len(msg)-announceHead)%nodePrefixBytes == 0:
		c.onAnnouncement(msg)
	case msg[0] == MessageCall && len(msg) == callLength:
		if c.isAddressed(msg[callNode:]) {
			c.Called(from, port.Token(msg[callToken:]))
		}
	case msg[0] == MessageMeet && len(msg) == meetLength:
		relay, ok := c.Pool.NodeOf([8]byte(msg[meetRelay:]))
		if ok && c.isAddressed(msg[callNode:meetRelay]) {
			c.Called(relay, port.Token(msg[callToken:]))
		}
	default:
		c.BadMessages.Add(1)
	}
}

// isAddressed reports whether a list of node prefixes contains this node. An empty list addresses every
// node.
func (c *Connector) isAddressed(list []byte) bool {
	own := string(nodeBytes(c.ID, nodePrefixBytes))
	for i := 0; i < len(list); i += nodePrefixBytes {
		if string(list[i:i+nodePrefixBytes]) == own {
			return true
		}
	}
	return len(list) == 0
}

// nodeBytes decodes the first n bytes of a node id.
func nodeBytes(id string, n int) []byte {
	b, err := secret.Base32.DecodeString(id[:min(len(id), (n*8+4)/5)])
	if err != nil || len(b) < n {
		return make([]byte, n)
	}
	return b[:n]
}

// ask asks a node to connect to this one. The first try uses the link between them, the second a
// packet, and the last a broadcast to all members, because a firewall may drop a packet from a node
// that its host has not contacted lately.
func (c *Connector) ask(node string, t port.Token, try int) {
	if try == 0 && c.Call(node, t) {
		return
	}

	msg := append([]byte{MessageCall}, t[:]...)
	msg = append(msg, nodeBytes(node, nodePrefixBytes)...)
	m, ok := c.Pool.Member(node)
	var err error
	switch {
	case !ok:
		return
	case try < 2:
		err = c.Pool.Send(node, msg)
	case m.Status.Present():
		err = c.Pool.Broadcast(msg)
	}
	if err != nil {
		c.Logger.Debug("agent: call not sent", "node", node, "err", err)
	}
}
