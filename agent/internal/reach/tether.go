package reach

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
)

const (
	keptRelays   = 2                // connections to relays
	relayTimeout = 3 * time.Second  // for connecting to a relay
	relayAgain   = 10 * time.Second // until the same relay is tried again
	relayCheck   = time.Second      // between checks whether a relay is missing
)

// Tether maintains the connections of this node to two relays, while Want requires them. A node
// needs them if it accepts no connections.
type Tether struct {
	conns *Connector
	stop  context.CancelFunc // stops the keep goroutines, or nil; used only by Want
	wg    sync.WaitGroup     // the keep goroutines
	lost  atomic.Uint64      // packets dropped for slow relays

	mu     sync.Mutex // guards the fields below
	relays map[string]*carrier
	tried  membership.Recent[string, struct{}] // when each relay was last tried or lost
}

// Want starts or stops maintaining the connections to relays. When stopping, it waits until they
// are closed. Only one goroutine may call it.
func (t *Tether) Want(yes bool) {
	switch {
	case yes && t.stop == nil:
		var ctx context.Context
		ctx, t.stop = context.WithCancel(t.conns.Context)
		for range keptRelays {
			t.wg.Go(func() { t.keep(ctx) })
		}
	case !yes && t.stop != nil:
		t.stop()
		t.wg.Wait()
		t.stop = nil
	}
}

// keep maintains the connection to one relay, and replaces it when it ends.
func (t *Tether) keep(ctx context.Context) {
	for ctx.Err() == nil {
		node := t.choose()
		served := node != "" && t.serve(ctx, node)
		if !served {
			wake.Wait(ctx, time.After(relayCheck))
		}
	}
}

// choose returns the node to connect to, or "" if no node can be reached now.
func (t *Tether) choose() string {
	nodes := t.conns.relays()

	t.mu.Lock()
	defer t.mu.Unlock()
	for _, node := range nodes {
		if t.relays[node] == nil && t.tried.PutOnce(node, struct{}{}, relayAgain) {
			return node
		}
	}
	return ""
}

// serve connects to a relay, and handles its packets until the connection ends. It reports whether the node
// was a relay.
func (t *Tether) serve(ctx context.Context, node string) bool {
	conn, in, err := t.conns.connectRelay(ctx, node)
	if err != nil {
		t.conns.Logger.Debug("reach: a host does not relay", "node", node, "err", err)
		return false
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()

	c := newCarrier(conn, &t.lost)
	t.set(node, c)
	err = c.run(in, func(_ [8]byte, packet []byte) { t.conns.Pool.TakeRelayed(packet) })
	t.set(node, nil)

	if t.conns.Context.Err() == nil {
		t.conns.Logger.Debug("reach: the connection to a relay has ended", "node", node, "err", err)
	}
	return true
}

// set sets the connection to a relay, or removes it.
func (t *Tether) set(node string, c *carrier) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.relays[node] = c
	t.tried.Put(node, struct{}{})
	if c == nil {
		delete(t.relays, node)
	}
	t.conns.Pool.SetRelays(slices.Sorted(maps.Keys(t.relays)))
}

// Send sends a packet for another node to all connected relays, and reports whether there are any.
// It never waits.
func (t *Tether) Send(to [8]byte, packet []byte) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.relays {
		c.send(to, packet)
	}
	return len(t.relays) > 0
}
