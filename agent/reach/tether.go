package reach

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/membership/wake"
)

const (
	keptRelays   = 2                // connections to relays
	relayTimeout = 3 * time.Second  // for connecting to a relay
	relayAgain   = 10 * time.Second // until the same relay is tried again
	relayCheck   = time.Second      // between checks whether a relay is missing
)

// Tether maintains the connections of this node to two relays, while Want requires them. A node
// needs them if it accepts no connections. Its methods may be called from any goroutine.
type Tether struct {
	conns *Connector
	wg    sync.WaitGroup // calls of keep
	lost  atomic.Uint64  // packets dropped for slow relays

	mu      sync.Mutex // guards the fields below
	wanted  bool
	keepers int // calls of keep; keptRelays, or 0 when no relays are needed any more
	relays  map[string]*carrier
	tried   map[string]time.Time // the last attempt or failure of a relay
}

// Want sets whether relays are needed.
func (t *Tether) Want(yes bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.wanted = yes
	if !yes {
		for _, c := range t.relays {
			c.conn.Close()
		}
		return
	}
	for t.keepers < keptRelays && t.conns.Context.Err() == nil {
		t.keepers++
		t.wg.Go(t.keep)
	}
}

// keep maintains the connection to one relay, and replaces it when it ends.
func (t *Tether) keep() {
	for {
		node, wanted := t.choose()
		if !wanted {
			return
		}
		if node == "" || !t.serve(node) {
			wake.Wait(t.conns.Context, time.After(relayCheck))
		}
	}
}

// choose returns the node to connect to, or "" if no node can be reached now. wanted is false if keep must end.
func (t *Tether) choose() (node string, wanted bool) {
	nodes := t.conns.relays()
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.wanted || t.conns.Context.Err() != nil {
		t.keepers--
		return "", false
	}
	now := time.Now()
	maps.DeleteFunc(t.tried, func(_ string, at time.Time) bool { return now.Sub(at) >= relayAgain })
	for _, node := range nodes {
		if t.relays[node] == nil && t.tried[node].IsZero() {
			t.tried[node] = now
			return node, true
		}
	}
	return "", true
}

// serve connects to a relay, and handles its packets until the connection ends. It reports whether the node
// was a relay.
func (t *Tether) serve(node string) bool {
	ctx, cancel := context.WithTimeout(t.conns.Context, relayTimeout)
	defer cancel()
	conn, in, err := t.conns.connectRelay(ctx, node)
	if err != nil {
		t.conns.Logger.Printf("[DEBUG] reach: a node does not relay: node=%s err=%q", node, err)
		return false
	}
	defer context.AfterFunc(t.conns.Context, func() { conn.Close() })()
	c := newCarrier(conn, &t.lost)
	t.set(node, c)
	err = c.run(in, func(_ [8]byte, packet []byte) { t.conns.Pool.TakeRelayed(packet) })
	t.set(node, nil)
	if t.conns.Context.Err() == nil {
		t.conns.Logger.Printf("[DEBUG] reach: the connection to a relay has ended: node=%s err=%q", node, err)
	}
	return true
}

// set sets the connection to a relay, or removes it.
func (t *Tether) set(node string, c *carrier) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.relays[node], t.tried[node] = c, time.Now()
	if c == nil {
		delete(t.relays, node)
	} else if !t.wanted {
		c.conn.Close()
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

// close waits for the goroutines. The context of the Connector must have ended.
func (t *Tether) close() {
	t.mu.Lock() // a call of Want may be starting them
	t.wanted = false
	t.mu.Unlock()
	t.wg.Wait()
}
