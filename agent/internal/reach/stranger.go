package reach

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/beacon"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// A stranger is a node that has announced itself on the LAN, but isn't a member yet. When many
// hosts start together, each sees all the others as strangers, though one join usually makes most
// of them members. A node therefore joins one stranger at a time, and waits longer after each, so
// that gossip can introduce the rest.

const (
	maxStrangers = 64 // limit on waiting strangers; more replace the oldest

	minJoinPause = 100 * time.Millisecond
	maxJoinPause = 5 * time.Second
	// joinPauseReset is the time without a join after which the pause is short again.
	joinPauseReset = 3 * maxJoinPause
	// joinPatience is how long to wait for the result of a join, since a firewall may silently drop
	// its connection.
	joinPatience = time.Second
)

// strangers are the nodes that have announced themselves on the LAN, and wait to be joined.
type strangers struct {
	mu      sync.Mutex // guards waiting and running
	waiting []beacon.Heard
	running bool // a goroutine joins them

	// These fields belong to that goroutine.
	pause  time.Duration // after the last successful join
	joined time.Time     // the end of that join
}

// add adds a stranger, and reports whether the caller must start the goroutine.
func (s *strangers) add(h beacon.Heard) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.waiting = slices.DeleteFunc(s.waiting, func(w beacon.Heard) bool { return w.Node == h.Node })
	if len(s.waiting) == maxStrangers {
		s.waiting = slices.Delete(s.waiting, 0, 1)
	}
	s.waiting = append(s.waiting, h)

	idle := !s.running
	s.running = true
	return idle
}

// take removes a random stranger, so that the hosts of a LAN do not all join the same one. If ok is false, the
// goroutine must end.
func (s *strangers) take() (h beacon.Heard, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if len(s.waiting) == 0 {
		s.running = false
		return h, false
	}

	i := rand.IntN(len(s.waiting))
	h = s.waiting[i]
	s.waiting = slices.Delete(s.waiting, i, i+1)
	return h, true
}

// nextPause returns how long to pause after a join, given how long that join took. A slow join
// suggests an overloaded host.
func (s *strangers) nextPause(took time.Duration) time.Duration {
	if time.Since(s.joined) > joinPauseReset {
		s.pause = 0
	}
	s.joined = time.Now()
	s.pause = min(max(minJoinPause, 3*s.pause, 2*took), maxJoinPause)
	return s.pause
}

// JoinStranger queues a join with a node that has announced itself on the LAN, and doesn't block.
// The join is skipped if the node has become a member by the time its turn comes. It isn't retried,
// since the node repeats its announcement.
func (c *Connector) JoinStranger(h beacon.Heard) {
	if start := c.strangers.add(h); start {
		c.wg.Go(c.joinStrangers)
	}
}

// joinStrangers joins the waiting strangers.
func (c *Connector) joinStrangers() {
	for c.Context.Err() == nil {
		h, ok := c.strangers.take()
		if !ok {
			return
		}
		if m, known := c.Pool.Member(h.Node); known && m.Status.Present() {
			continue
		}

		began := time.Now()
		if failed := c.tryStranger(h); !failed {
			wake.Wait(c.Context, time.After(c.strangers.nextPause(time.Since(began))))
		}
	}
}

// tryStranger joins a stranger, and reports whether that failed within joinPatience. A slower join continues in
// the background.
func (c *Connector) tryStranger(h beacon.Heard) (failed bool) {
	result := make(chan error, 1)
	started := c.spawn(func(ctx context.Context) {
		_, err := c.Pool.Join(ctx, h.Addr.String())
		result <- err
		c.logNotJoined(h, err)
	})
	if !started {
		return false
	}

	select {
	case err := <-result:
		return err != nil
	case <-time.After(joinPatience):
		return false
	}
}

func (c *Connector) logNotJoined(h beacon.Heard, err error) {
	if err == nil || c.Context.Err() != nil {
		return
	}

	// The agent of a short command may have ended since its announcement.
	if m, known := c.Pool.Member(h.Node); known && m.Traits.Has(membership.Transient) && m.HasEnded() {
		return
	}

	c.notJoined.Do(func() {
		c.Logger.Warn("agent: can't join a host that announced itself", logs.Quoted("name", h.Name), "addr", h.Addr, "err", err)
	})
}
