package beacon

import (
	"log"
	"net/netip"
)

// Network carries announcements. Multicast returns the network of this host. Package beacontest implements one
// in memory.
type Network interface {
	// Open joins the group.
	Open(Options) (Conn, error)
}

// Options are the parameters of Network.Open.
type Options struct {
	Addr       netip.AddrPort         // the advertised address of the node
	Interfaces []string               // names of the only interfaces to use; if empty, all are used
	Prefer     func(name string) bool // reports whether an interface leads to a LAN; may be nil
	Logger     *log.Logger            // not nil
}

// Conn is a membership in the multicast group. Its methods are safe for concurrent use.
type Conn interface {
	// Send sends a datagram to the group on every interface. It fails if no interface could send it. It does
	// not retain b.
	Send(b []byte) error
	// Receive returns the channel of received datagrams, including those sent by this Conn. It is never closed.
	// Datagrams are dropped while the receiver is slow.
	Receive() <-chan Packet
	// OnLink reports whether an address belongs to this host or to a directly connected network.
	OnLink(netip.Addr) bool
	// Close leaves the group and ends what Open started.
	Close() error
}

// Packet is a received datagram.
type Packet struct {
	// Data must not be changed. A map of services is truncated to MaxMapBytes+1 bytes, other datagrams to
	// MaxBytes+1.
	Data  []byte
	From  netip.Addr
	TTL   int  // received TTL or hop limit, or 0 if unknown
	Local bool // sent by this host
}
