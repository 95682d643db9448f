package beacon

import (
	"math/rand/v2"
	"time"

	"github.com/scagent/scagent/membership"
)

// All members of a pool hear an announcement at the same time, and one of them must react. Each waits for a random
// time. The range grows with the pool, so that the first one acts as soon in a large pool as in a small one, and
// few others act before they notice it.

const (
	// smallPool is the size of the largest pool whose members join a newcomer right away, instead
	// of answering its hello and waiting for it to join them.
	smallPool = 4

	// maxReplyDelay is the maximum random delay before a member of a small pool answers a hello, and before any
	// node answers the first map of an sc-discovery host.
	maxReplyDelay = 500 * time.Millisecond
	// spreadPerMember is the mean time between the announcements of members that do not hear each other.
	spreadPerMember = 100 * time.Millisecond

	// The mean time between the reports of a stranger by different members grows with the pool.
	reportGapPerMember = 20 * time.Millisecond
	maxReportGap       = time.Second

	// strangerPatience is how long a member waits for other members to join a newcomer. After that,
	// it is also the longest delay before this member reports the newcomer, because the others may
	// be on other networks.
	strangerPatience = 10 * time.Second
)

// reportDelay returns a random delay before this member reports a node that is not in the pool.
// strange is how long that node has been heard without joining.
func reportDelay(members int, strange time.Duration) time.Duration {
	others := time.Duration(max(0, min(members-1, membership.MaxMembers)))
	longest := others * min(others*reportGapPerMember, maxReportGap)
	if strange >= strangerPatience {
		longest = min(longest, strangerPatience)
	}
	return rand.N(max(longest, 1))
}

// replyDelay returns the delay before a member answers a hello.
func replyDelay(members int) time.Duration {
	return rand.N(max(maxReplyDelay, time.Duration(min(members, membership.MaxMembers))*spreadPerMember))
}

// nextInterval returns a random time until the next announcement. Only members that were heard widen the range,
// because this node may be the only one of a large pool on its network.
func (r *receiver) nextInterval() time.Duration {
	neighbours := time.Duration(min(r.b.cfg.Members(), r.nodes.Len()))
	return interval*9/10 + rand.N(max(interval/2, neighbours*spreadPerMember))
}

// alarm is a timer that knows when it is due.
type alarm struct {
	*time.Timer
	due time.Time
}

func newAlarm(d time.Duration) *alarm { return &alarm{time.NewTimer(d), time.Now().Add(d)} }

func (a *alarm) set(d time.Duration) {
	a.due = time.Now().Add(d)
	a.Reset(d)
}

// advance sets the alarm to go off after d, unless it is already due sooner.
func (a *alarm) advance(d time.Duration) {
	if d < time.Until(a.due) {
		a.set(d)
	}
}
