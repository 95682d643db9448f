package guard

import "net/netip"

// Guard checks received messages before memberlist reads them. Its exported fields must not change
// once it is in use. They are required unless stated otherwise, except for the three fields about
// gossip version 1. A Guard is safe for concurrent use.
type Guard struct {
	Label          []byte // start of every packet and stream, see LabelHeader
	Versions       []byte // protocol versions that a node must support
	MaxStreamNodes int    // maximum number of nodes in one push/pull

	// AddrOf returns the made-up address by which memberlist knows the node with the given id.
	AddrOf func(id string) netip.AddrPort

	// IsMember reports whether a memberlist name belongs to a live member.
	IsMember func(name string) bool

	// WasCutOff reports whether a process may have been unreachable recently. If so, it will have
	// found healthy members dead, and its death reports aren't trusted.
	WasCutOff func(name string) bool

	// OnPing is called for each ping in a packet, with the sender's name and source address.
	OnPing func(from string, source netip.AddrPort)

	// OnAck is called for each ack in a packet that has a payload. It may be nil.
	OnAck func(payload []byte)

	// OnState is called for each suspicion that memberlist has accepted, and for each announcement
	// of a live process that this node isn't already gossiping. For a suspicion, from is the
	// suspecting process.
	OnState func(k MessageType, name, from string, incarnation uint32)

	// OnFirstSent is called when memberlist sends an announcement or a death report of a process for the first time.
	// The packet has only that message. It may be nil.
	OnFirstSent func(name string, packet []byte)

	echoes echoes
}

// LabelHeader returns the bytes with which memberlist starts the packets and streams of a label.
func LabelHeader(label string) []byte {
	return append([]byte{byte(MsgLabel), byte(len(label))}, label...)
}
