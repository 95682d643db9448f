package reach

import (
	"bytes"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
)

// An announcement tells a worker that a master has a run for it, but no link to it yet. The worker
// then dials the master, unless the master's own dial succeeds first. It is a gossip user message:
//
//	offset  size  field
//	0       1     type, MessageAnnounce
//	1       16    run
//	17      16    first 16 bytes of the master's node id, decoded from base32
//	33      5     first 5 bytes of the worker's node id
//	38      5     dialMark
//
// An announcement can only make a worker dial, and never starts or stops a task. The master sends
// it while dialing the worker itself, and its offer uses whichever link opens first. A worker that
// is known to accept no connections dials at once, and any other waits for headStart. A worker
// ignores a master that it doesn't know yet, or that accepts no connections.
//
// A run is announced to each worker at most once, and runs that share a dial share its announcement
// (see worker.dialFor in package master). So a map of a million tasks on 1,000 workers sends at
// most 1,000 packets, and other members receive none.
//
// Nothing is announced while a link is open. The offer on that link identifies the same run, and
// can't be lost or reordered. An announcement would only ask for a link that already exists, and
// cost every function call an extra message.
const (
	announceMaster = 17 // offset of the master's id
	announceHead   = 33
	announceTries  = 3                     // dials per announcement
	announceAgain  = 20 * time.Millisecond // mean wait before another try

	// dialMark says that the master is already dialling.
	dialMark = "\x00\x00\x00\x00\x00"
	// headStart is how long a worker waits for the master's dial before dialing itself, so that a
	// link usually costs only one handshake. It is extended for a distant master.
	headStart = 100 * time.Millisecond
	// overtakenBy is how much earlier than its announcement the master's connection may reach the
	// worker.
	overtakenBy = time.Second

	maxDials = 64 // limit on concurrent dials that other nodes have triggered
)

// Announce tells the worker node that this node is dialing it for a run. It sends a single packet,
// which may be lost.
func (c *Connector) Announce(run [16]byte, node string) {
	msg := slices.Concat([]byte{MessageAnnounce}, run[:], nodeBytes(c.ID, 16), nodeBytes(node, nodePrefixBytes), []byte(dialMark))
	if err := c.Pool.Send(node, msg); err != nil {
		c.Logger.Debug("agent: announcement not sent", "node", node, "err", err)
	}
}

// LinkOpened records that a link to node has opened, so that this node doesn't dial it in response
// to a pending announcement.
func (c *Connector) LinkOpened(node string) { c.linked.Put(node, struct{}{}) }

// onAnnouncement dials the master of an announced run, if this node is a worker that the
// announcement is addressed to.
func (c *Connector) onAnnouncement(msg []byte) {
	self := c.Pool.Self()
	addressed := msg[announceHead:]
	if !self.Has(membership.RoleWorker) || !c.isAddressed(addressed) {
		return
	}

	master, ok := c.otherMemberWithPrefix(msg[announceMaster:announceHead])
	if !ok {
		return
	}

	if c.isClosed(master) {
		return // the master accepts no connections, so our dial couldn't be faster
	}

	// The master's dial cannot reach a node that accepts no connections.
	expectsDial := !self.Closed && !self.Relayed

	// If too many dials are running, the master's own dial opens the link.
	c.spawn(func(ctx context.Context) {
		if expectsDial {
			if needed := c.awaitDial(ctx, master); !needed {
				return
			}
		}
		c.dialAnnounced(ctx, master)
	})
}

// otherMemberWithPrefix returns the id of the other present member whose decoded id begins with prefix.
func (c *Connector) otherMemberWithPrefix(prefix []byte) (node string, ok bool) {
	for m := range c.Pool.Present() {
		if !m.Self && bytes.Equal(nodeBytes(m.ID, len(prefix)), prefix) {
			return m.ID, true
		}
	}
	return "", false
}

// awaitDial gives the master's own dial a head start, and then reports whether this node still
// needs to dial. A link that has opened and already closed counts too, because the master of a
// short command may have exited by then.
func (c *Connector) awaitDial(ctx context.Context, master string) (needed bool) {
	wait := headStart + c.TravelTime(master)
	if !wake.Wait(ctx, time.After(wait)) {
		return false
	}

	_, linked := c.linked.Get(master, overtakenBy+wait)
	return !linked
}

// Go calls f in a goroutine, with a context that ends when the agent stops. Close waits for it.
func (c *Connector) Go(f func(context.Context)) { c.wg.Go(func() { f(c.Context) }) }

// spawn calls f in a goroutine, with a context that ends after Timeout. It returns false instead if
// maxDials are already running.
func (c *Connector) spawn(f func(context.Context)) bool {
	if !wake.TryPut(c.dials, struct{}{}) {
		return false
	}

	c.wg.Go(func() {
		defer func() { <-c.dials }()
		ctx, cancel := context.WithTimeout(c.Context, Timeout)
		defer cancel()
		f(ctx)
	})
	return true
}

// dialAnnounced dials a master that has announced a run. Many workers do so at once, and
// the master limits how many it accepts, so a rejected dial is retried.
func (c *Connector) dialAnnounced(ctx context.Context, node string) {
	err := c.Link(ctx, node)
	for try := 1; err != nil && try < announceTries; try++ {
		pause := announceAgain/2 + rand.N(announceAgain)
		if !wake.Wait(ctx, time.After(pause)) {
			break
		}
		err = c.Link(ctx, node)
	}

	if err != nil {
		c.Logger.Debug("agent: announced master not reached", "node", node, "err", err)
	}
}
