package membership

import (
	"sync"
	"time"

	"github.com/scagent/scagent/membership/backoff"
)

// A host without free CPUs reads acks late, so it would suspect healthy members. Each suspicion and
// its refutation then reach the whole pool, which adds to the load. In a large pool, an overloaded
// node therefore probes less often, compares its census less often, and limits its gossip about new
// members as in a surge (see surge.go).
//
// The other members still probe at the normal rate, so they notice a failed host in time. However,
// all hosts may be overloaded at once, so the pause is kept short in a pool that is too small for a
// storm of suspicions.

const (
	// overloadDelay is how late a timer must fire to show that the host is overloaded.
	overloadDelay = 50 * time.Millisecond
	// overloadMemory is how long the host counts as overloaded after such a timer.
	overloadMemory = 8 * time.Second
	// overloadPause is the longest time that an overloaded node pauses after an answered probe, or
	// before it compares its census.
	overloadPause = 5 * time.Second
	// overloadPausePerMember is how much an overloaded node's pause grows for each member beyond
	// smallPool.
	overloadPausePerMember = 125 * time.Millisecond
)

// overload remembers the last timer that fired late.
type overload struct {
	mu     sync.Mutex // guards lateAt
	lateAt time.Time
}

// noteTimer is called when a timer fires that was due at the given time. If the timer is late, the
// host is marked as overloaded.
func (o *overload) noteTimer(due time.Time) {
	if time.Since(due) < overloadDelay {
		return
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	o.lateAt = time.Now()
}

func (o *overload) recent() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return time.Since(o.lateAt) < overloadMemory
}

// pauseIfOverloaded sleeps for a while if the host is overloaded. It never sleeps in a small pool,
// which has too few other members to take over the probing.
func (p *Pool) pauseIfOverloaded() {
	extraMembers := time.Duration(p.view.numPresent.Load() - smallPool)
	if extraMembers > 0 && p.overload.recent() {
		p.sleep(backoff.Jitter(min(extraMembers*overloadPausePerMember, overloadPause)))
	}
}
