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

// An announcement asks members to dial a master that has a run for many nodes. It is a
// gossip user message:
//
//	offset  size  field
//	0       1     type, MessageAnnounce
//	1       16    run
//	17      16    first 16 bytes of the master's node id, decoded from base32
//	33      5·n   first 5 bytes of the id of each addressed node; n = 0: every worker
const (
	announceMaster = 17 // offset of the master's id
	announceHead   = 33
	announceNodes  = 180                   // per message, which must stay below 1,000 bytes
	announceDirect = 64                    // up to this many nodes get one packet each
	announceTries  = 3                     // dials per announcement
	announceAgain  = 20 * time.Millisecond // mean wait before another try
	announceAge    = 2 * time.Second       // until other members know an agent that has joined

	maxDials = 64 // concurrent dials that other nodes have caused
)

// Announce asks nodes to connect to this one, which has a run for them. It sends nothing and
// reports false shortly after the agent has joined, when others do not know its address yet.
func (c *Connector) Announce(run [16]byte, nodes []string) bool {
	if time.Since(c.started) < announceAge {
		return false
	}

	send := func(msg []byte, _ []string) error { return c.Pool.Broadcast(msg) }
	parts := slices.Chunk(nodes, announceNodes)
	switch {
	case len(nodes) <= announceDirect:
		send = func(msg []byte, to []string) error { return c.Pool.Send(to[0], msg) }
		parts = slices.Chunk(nodes, 1)
	case len(nodes) > 4*announceNodes: // some needless dials cost less than many broadcasts
		parts = slices.Values([][]string{nil})
	}

	for part := range parts {
		msg := slices.Concat([]byte{MessageAnnounce}, run[:], nodeBytes(c.ID, 16))
		for _, n := range part {
			msg = append(msg, nodeBytes(n, nodePrefixBytes)...)
		}
		if err := send(msg, part); err != nil {
			c.Logger.Debug("agent: announcement not sent", "err", err)
		}
	}
	return true
}

// onAnnouncement dials the master of an announced run, if this node is a worker that the
// announcement is addressed to.
func (c *Connector) onAnnouncement(msg []byte) {
	if !c.Pool.Self().Has(membership.RoleWorker) || !c.isAddressed(msg[announceHead:]) {
		return
	}

	for m := range c.Pool.Present() {
		if !m.Self && bytes.Equal(nodeBytes(m.ID, 16), msg[announceMaster:announceHead]) {
			c.spawn(func(ctx context.Context) { c.dialAnnounced(ctx, m.ID) }) // the master dials the worker itself after a while
			return
		}
	}
}

// spawn calls f in a goroutine, unless too many dials are running. See Config.Spawn.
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
