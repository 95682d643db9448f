// Package beacontest implements a multicast network in memory for tests, also within testing/synctest bubbles.
package beacontest

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"

	"github.com/scagent/scagent/membership/beacon"
)

// queue is the number of datagrams queued per node, similar to a kernel's socket buffer.
const queue = 256

// Network carries announcements between nodes, immediately and in order. The source address of a datagram is the
// address that its node advertised at the start. If a node does not receive its datagrams, those beyond 256 are lost.
// Use New to create a Network.
type Network struct {
	// mu guards the fields below. Nothing blocks while it is held.
	mu    sync.Mutex
	nodes map[*conn]bool
	reach func(from, to netip.Addr) bool // nil: all datagrams are delivered
	sent  int
	lost  int
}

// New returns a network without nodes.
func New() *Network { return &Network{nodes: make(map[*conn]bool)} }

// Open implements beacon.Network.
func (n *Network) Open(o beacon.Options) (beacon.Conn, error) {
	c := &conn{net: n, addr: o.Addr.Addr(), in: make(chan beacon.Packet, queue)}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.nodes[c] = true
	return c, nil
}

// SetReach sets a function that decides for each datagram and receiver whether the datagram is delivered. nil delivers
// all. The function is called with a lock held and must not call the Network.
func (n *Network) SetReach(reach func(from, to netip.Addr) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.reach = reach
}

// Inject delivers a datagram to every node, as if it came from another host.
func (n *Network) Inject(p beacon.Packet) {
	p.Data = slices.Clone(p.Data)
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.nodes {
		n.deliver(c, p)
	}
}

// Sent returns the number of datagrams sent by nodes.
func (n *Network) Sent() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.sent
}

// Lost returns the number of copies that were lost because their receiver was too slow.
func (n *Network) Lost() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.lost
}

func (n *Network) deliver(c *conn, p beacon.Packet) {
	select {
	case c.in <- p:
	default:
		n.lost++
	}
}

// conn is a node's membership in the group.
type conn struct {
	net  *Network           // constant
	addr netip.Addr         // constant
	in   chan beacon.Packet // sent to under net.mu
}

func (c *conn) Send(b []byte) error {
	n := c.net
	b = slices.Clone(b)
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.nodes[c] {
		return net.ErrClosed
	}
	if len(b) > beacon.MaxMapBytes {
		return errors.New("datagram is too long")
	}
	n.sent++
	for to := range n.nodes {
		if n.reach == nil || n.reach(c.addr, to.addr) {
			n.deliver(to, beacon.Packet{Data: b, From: c.addr, TTL: 255, Local: to.addr == c.addr})
		}
	}
	return nil
}

func (c *conn) Receive() <-chan beacon.Packet { return c.in }

func (c *conn) OnLink(netip.Addr) bool { return true }

func (c *conn) Close() error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	delete(c.net.nodes, c)
	return nil
}
