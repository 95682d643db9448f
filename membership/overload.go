package membership

import (
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/backoff"
)

// A host without free processors reads acks late, so it would suspect healthy members. Each suspicion and its
// refutation then reach the whole pool, which adds to the load. In a large pool an overloaded node therefore probes
// seldom, compares its census seldom, and treats each join as part of a surge. The other members still probe at the
// normal rate, so they notice a failed host in time. All hosts may be overloaded, though, so the pause is short in a
// pool that has too few members for a storm of suspicions.

const (
	// overloadDelay is how late a timer must fire to show that the host is overloaded.
	overloadDelay = 50 * time.Millisecond
	// overloadMemory is how long the host counts as overloaded after such a timer.
	overloadMemory = 8 * time.Second
	// overloadPause is the longest pause of an overloaded node after an answered probe, and before it compares its census.
	overloadPause = 5 * time.Second
	// overloadPausePerMember is what each member beyond smallPool adds to that pause.
	overloadPausePerMember = 125 * time.Millisecond
)

// overload remembers the last timer that fired late.
type overload struct {
	mu     sync.Mutex // guards lateAt
	lateAt time.Time
}

// noteTimer records that a timer fires now, and was due at the given time.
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

// pauseIfOverloaded delays its caller on an overloaded host. A small pool has too few other members to probe instead.
func (p *Pool) pauseIfOverloaded() {
	extraMembers := time.Duration(p.view.numPresent.Load() - smallPool)
	if extraMembers > 0 && p.overload.recent() {
		p.sleep(backoff.Jitter(min(extraMembers*overloadPausePerMember, overloadPause)))
	}
}
