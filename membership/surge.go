package membership

import (
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// memberlist repeats the announcement of each new member often enough for gossip alone to reach
// everybody, which is 12 times in a pool of 200. It does this even for members that it learnt about
// from a push/pull. However, gossip carries only some dozens of announcements a second, so when
// many nodes start together, these repeats would fill all packets for minutes.
//
// During such a "surge", a node therefore announces each new member only three times, which reaches
// about 95 % of the pool. syncLoop fills the remaining gaps.

const (
	// A surge begins when members join faster than surgeRate, after an initial burst of surgeBurst.
	surgeBurst = 16
	surgeRate  = 1 // per second

	// A surge ends when no member has joined for surgeGap.
	surgeGap = 3 * time.Second

	// surgeRepeats is how often a node sends the announcement of a member that has joined in a surge.
	surgeRepeats = 3

	// surgeMemory is how long after its last use a surge is forgotten. memberlist's queue is empty by then.
	surgeMemory = 10 * time.Second
)

// surge limits the announcements of new members that this node sends.
type surge struct {
	joins *rate.Limiter

	mu      sync.Mutex // guards the fields below
	limited map[string]*repeats
	used    time.Time // last use of an entry of limited
	joined  time.Time // last join in a surge
}

// repeats counts the announcements of a process.
type repeats struct {
	sent        int
	incarnation uint32 // incarnation in the first announcement
}

func newSurge() *surge {
	return &surge{joins: rate.NewLimiter(surgeRate, surgeBurst), limited: make(map[string]*repeats)}
}

// add records a process that this node has not known before.
func (s *surge) add(name string, overloaded bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	withinRate := s.joins.Allow()
	continues := time.Since(s.joined) < surgeGap
	if withinRate && !continues && !overloaded {
		return
	}

	s.joined = time.Now()
	if len(s.limited) < MaxMembers {
		s.limited[name] = new(repeats)
		s.used = time.Now()
	}
}

// release stops limiting the announcements about a process, because its metadata has changed or it
// has died.
func (s *surge) release(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.limited, name)
}

// active reports whether any announcements are limited.
func (s *surge) active() bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	if len(s.limited) > 0 && time.Since(s.used) > surgeMemory {
		s.limited = make(map[string]*repeats)
	}
	return len(s.limited) > 0
}

// allow counts an announcement, and reports whether this node sends it.
func (s *surge) allow(name string, incarnation uint32) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	r := s.limited[name]
	if r == nil {
		return true
	}
	if r.sent > 0 && incarnation != r.incarnation { // the process refutes a suspicion
		delete(s.limited, name)
		return true
	}

	s.used = time.Now()
	r.incarnation = incarnation
	r.sent++
	return r.sent <= surgeRepeats
}
