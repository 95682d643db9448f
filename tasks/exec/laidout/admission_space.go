package laidout

import "time"

// An attempt waits for disk space only if its own files don't fit, and later attempts that do fit go
// ahead of it. It holds them back only after it has been passed several times, and only while they
// occupy the space that it needs. An input that can never fit therefore delays nobody.

const (
	// maxTimesPassed is how many later attempts may go ahead of a waiting one before it holds others back.
	maxTimesPassed = 8

	// maxStandstill is how long attempts insist on the disk's whole reserve while no task ends. The
	// running tasks may be waiting for these attempts, so after this time half of the reserve is
	// enough.
	maxStandstill = time.Minute
)

// space is an estimate of the disk at one moment, in bytes.
type space struct {
	free     int64 // not counting what admitted attempts have yet to write
	freeable int64 // unused cache entries and idle directories
	reserve  int64 // should stay free for the writes of running tasks
}

// fits reports whether the given number of bytes can be written, evicting cache entries if
// necessary.
func (s space) fits(bytes int64) bool { return s.shortfall(bytes) <= s.freeable }

// shortfall returns how many bytes must be freed before the given number can be written.
func (s space) shortfall(bytes int64) int64 { return max(0, bytes+s.reserve-s.free) }

func (g *gate) measureLocked() (s space) {
	b := g.cache.cfg.Budget
	s.free, s.reserve = b.Space()
	for _, p := range g.filling {
		s.free -= p.reserved
	}
	if b != nil {
		s.freeable = b.UnusedBytes() + g.cache.heldIdleBytes()
	}

	// On a disk that other programs have nearly filled, the whole reserve would never be free.
	whenIdle := s.free + s.freeable
	for _, u := range g.users {
		whenIdle += u.newest.bytes
	}
	s.reserve = min(s.reserve, max(0, whenIdle/2))

	if time.Since(g.movedAt) >= maxStandstill {
		s.reserve /= 2
	}
	return s
}

// noteMoveLocked records that p has begun or ended, which restarts the wait of maxStandstill. It
// ignores attempts that went ahead of the oldest waiting attempt, because they bring it no closer
// to starting.
func (g *gate) noteMoveLocked(p *Pass) {
	if len(g.waiting) == 0 || p.order <= g.waiting[0].pass.order {
		g.movedAt = time.Now()
	}
}

// isStarvingLocked reports whether later attempts have passed w too often, and w could start without them.
func (g *gate) isStarvingLocked(w *waiter, room space) bool {
	if w.timesPassed < maxTimesPassed {
		return false
	}

	hasOlderUser := false
	for _, u := range g.users {
		if u.newest.order > w.pass.order {
			room.free += u.newest.bytes
		} else if u.newest.owner != w.pass.owner {
			hasOlderUser = true
		}
	}

	if !hasOlderUser { // an idle worker tries without the reserve
		room.reserve = 0
	}
	return room.fits(w.weight())
}
