package membership

import (
	"time"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/wake"
)

// syncLoop performs push/pulls with random members while the pool grows quickly, for example when many
// nodes join one seed at once or two partitions merge. Gossip alone would take long to announce all
// new members, because it carries only some dozens of announcements a second. In a stable pool the
// loop is idle.
func (p *Pool) syncLoop() {
	synced := 0 // members known before the last push/pull
	for wake.Wait(p.ctx, p.memberJoined) {
		// quiet counts the push/pulls since the last new member. It starts at the limit, so that a
		// few new members alone cause no push/pull.
		for quiet := idleSyncs; ; {
			n := p.numAlive()
			synced = min(synced, n)

			var wait time.Duration
			switch {
			case n-synced >= growth(synced):
				// Larger pools need more push/pulls, spread over more time.
				wait = min(100*time.Millisecond+time.Duration(n)*time.Millisecond, 3*time.Second)
				quiet = 0
			case n > synced && quiet < idleSyncs:
				wait = time.Second // for the last members to join
				quiet = 0
			default:
				wait = time.Second
				quiet++
			}

			if quiet > idleSyncs {
				break
			}

			if !p.sleep(jitter(wait)) {
				return
			}
			synced = p.numAlive()
			p.syncOnce()
		}
	}
}

// idleSyncs is how many push/pulls without new members end a period of growth. Each is with another
// member, so at least one probably knows the last members to join.
const idleSyncs = 2

// growth returns how many new members require a push/pull in a pool of n.
func growth(n int) int {
	if n == 0 {
		return 1 // this node just found the pool
	}
	return 2 + n/16
}

// syncOnce performs a push/pull with one random member.
func (p *Pool) syncOnce() {
	if others := p.Others(); len(others) > 0 {
		m := others[0]
		p.pushPull(guard.Name(m.ID, m.Boot), GossipAddr(m.ID)) // failures are counted; the next push/pull makes up for them
	}
}
