package membership

import (
	"time"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/tasks/backoff"
)

const (
	// syncAgreements is how many members in a row must have this node's census before its list counts as complete.
	syncAgreements = 3
	// syncDisagreements is how many members in a row must have another census before a push/pull. A single one
	// may just have received news that is still on its way.
	syncDisagreements = 2
	// futileSyncs is how many push/pulls without new members end the attempt. The lists of two nodes can differ
	// for good, because one rejects an address.
	futileSyncs = 3

	// maxCalm bounds syncer.calm.
	maxCalm = 4 * time.Second
	// restFactor is the ratio between the pause after a push/pull and its duration. It slows down overloaded hosts.
	restFactor = 4
	maxRest    = 10 * time.Second
)

// syncLoop completes the member list after members have joined. Gossip alone may not: it carries only some dozens
// of announcements a second, and misses some members in a surge. In a stable pool the loop is idle.
func (p *Pool) syncLoop() {
	before := 0 // other members at the end of the last round
	gaps := catchUp{pool: p}

	for {
		select {
		case <-p.ctx.Done():
			return
		case id := <-p.memberAhead:
			gaps.with(id)
		case <-p.memberJoined:
			s := syncer{pool: p, before: before}
			s.run()
			before = p.numAlive()
		}
	}
}

// syncer compares the census of this node with those of random members until they agree. It performs a push/pull
// if this node lacks many members, or if a difference remains after gossip has calmed down.
type syncer struct {
	pool   *Pool
	before int // other members before the new ones

	round []*Member // the next ones to ask

	agreed, disagreed int // members in a row
	syncs, futile     int // push/pulls; those in a row without new members

	seen      census    // the own census after the last step
	calmSince time.Time // the last change of it that was not caused by an own push/pull
}

func (s *syncer) run() {
	p := s.pool
	for s.agreed < syncAgreements && s.futile < futileSyncs {
		p.pauseIfOverloaded()
		if !p.sleep(backoff.Jitter(p.syncInterval())) {
			return
		}
		p.memberJoined.Take() // the next comparison covers these members

		m := s.nextMember()
		if m == nil {
			return
		}
		if needed := s.compare(m); needed {
			s.sync(m)
		}
	}
}

// nextMember returns a random member, or nil if this node is alone. Members do not repeat within a round: each ping
// and ack uses up one transmission of pending gossip, so several to one member could keep a join from all others.
func (s *syncer) nextMember() *Member {
	if len(s.round) == 0 {
		others := s.pool.Others()
		s.round = others[:min(len(others), syncAgreements)]
	}
	if len(s.round) == 0 {
		return nil
	}

	m := s.round[0]
	s.round = s.round[1:]
	return m
}

// syncInterval returns the time between two comparisons. It grows with the time that news needs to reach all members.
func (p *Pool) syncInterval() time.Duration {
	return min(100*time.Millisecond+time.Duration(p.numAlive())*2*time.Millisecond, time.Second)
}

// calm returns how long the census must have been unchanged before a small difference causes a push/pull. It
// doubles with each push/pull, so that a long period of growth causes few of them.
func (s *syncer) calm() time.Duration {
	return backoff.Pauses{First: s.pool.syncInterval(), Max: maxCalm}.Nth(s.syncs + 1)
}

// compare asks a member for its census, and reports whether a push/pull with it is needed.
func (s *syncer) compare(m *Member) bool {
	theirs, known := s.pool.askCensus(m)
	own, changed := s.pool.tally.current()
	if own != s.seen {
		s.seen = own
		s.calmSince = changed
		s.agreed = 0
		s.disagreed = 0
		s.futile = 0
	}

	// Without the member's census, only the growth of the pool suggests that members are missing.
	grown := s.before == 0 || own.count-1-s.before >= 2+s.before/16
	if known && theirs == own || !known && !grown {
		s.agreed++
		s.disagreed = 0
		return false
	}
	s.agreed = 0
	s.disagreed++

	farBehind := theirs.count > own.count+own.count/2+2
	lasting := s.disagreed >= syncDisagreements && time.Since(s.calmSince) >= s.calm()
	return farBehind || lasting
}

// sync performs a push/pull with a member.
func (s *syncer) sync(m *Member) {
	p := s.pool
	began := time.Now()
	p.pushPull(guard.Name(m.ID, m.Boot), GossipAddr(m.ID)) // failures are counted; the next push/pull makes up for them

	own, _ := p.tally.current()
	s.syncs++
	s.futile++
	if own != s.seen {
		s.futile = 0
	}
	s.seen = own
	s.disagreed = 0

	p.sleep(min(restFactor*time.Since(began), maxRest))
}
