package membership

import (
	"time"

	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/membership/internal/guard"
)

const (
	// syncAgreements is how many members in a row must report the same census as this node before
	// its member list is considered complete.
	syncAgreements = 3
	// syncDisagreements is how many members in a row must report a different census before this
	// node starts a push/pull. A single member may just have received news that is still on its way
	// here.
	syncDisagreements = 2
	// futileSyncs is how many push/pulls in a row may bring no news before the syncer ends its run
	// and backs off. Two nodes' lists can differ permanently, because one of them rejects an
	// address.
	futileSyncs = 3

	// gossipIntervals is how long gossip is given to close a gap that an ack has revealed, in units
	// of syncInterval.
	gossipIntervals = 4
	// maxCalm bounds syncer.calm.
	maxCalm = 4 * time.Second
	// restFactor is how many times its own duration the syncer pauses after a push/pull. This slows
	// down the syncing on overloaded hosts.
	restFactor = 4
	maxRest    = 10 * time.Second
)

// futilePauses is the backoff between the syncer's runs while its push/pulls bring no news.
var futilePauses = backoff.Pauses{First: time.Second, Max: time.Minute}

// syncLoop repairs what gossip has missed. Gossip carries only some dozens of announcements a second, so the syncer
// runs after members have joined. Gossip is also random, and now and then all copies of an announcement miss one node.
// So the syncer also runs if the ack of an ordinary probe shows a gap. In a stable pool the loop is idle.
func (p *Pool) syncLoop() {
	s := syncer{pool: p}
	for {
		select {
		case <-p.ctx.Done():
			return
		case <-p.memberJoined:
			s = syncer{pool: p, before: s.before}
			s.run()
		case theirs := <-p.memberAhead:
			if remains := s.awaitGossip(theirs); remains {
				s.run()
			}
		}
	}
}

// syncer compares the census of this node with those of random members until they agree. It performs a push/pull
// if this node lacks many members, or if a difference remains after gossip has calmed down.
type syncer struct {
	pool   *Pool
	before int // number of other members at the end of the last run

	round []*Member // the members to ask next

	agreed, disagreed int // how many members in a row had the same census, or a different one
	syncs, futile     int // push/pulls in this run, and how many in a row brought no news

	seen      nameSum   // the names in this node's census after the last step
	calmSince time.Time // when seen last changed, other than by this node's own push/pull
	restUntil time.Time // end of the backoff after futile push/pulls

	// doubted is this node's census at the time when an ack revealed a gap. Metadata versions are
	// compared only while the census is still the same, so that a pool whose metadata keeps
	// changing doesn't keep the syncer running.
	doubted census
}

// awaitGossip gives gossip time to close the gap to another census, and reports whether the gap remains.
func (s *syncer) awaitGossip(theirs census) bool {
	p := s.pool
	was, _ := p.tally.current()
	if was.names == s.seen && time.Now().Before(s.restUntil) {
		return false
	}

	p.sleep(backoff.Jitter(gossipIntervals * p.syncInterval()))
	s.doubted, _ = p.tally.current()

	if theirs.names != was.names {
		return s.doubted.names == was.names
	}
	return s.doubted == was
}

func (s *syncer) run() {
	p := s.pool
	defer func() { s.before = p.numAlive() }()

	s.round = nil
	s.agreed = 0
	s.disagreed = 0
	s.syncs = 0

	for s.agreed < syncAgreements {
		p.pauseIfOverloaded()
		if !p.sleep(backoff.Jitter(p.syncInterval())) {
			return
		}
		p.memberJoined.Take() // the next comparison covers these members

		m := s.nextMember()
		if m == nil {
			return
		}
		if needed := s.compare(m); !needed {
			continue
		}

		s.sync(m)
		if s.futile >= futileSyncs {
			s.restUntil = time.Now().Add(futilePauses.Nth(s.futile))
			return
		}
	}
}

// nextMember returns a random member to compare with, or nil if this node is alone. It avoids
// repeating a member within a round. Each ping and ack uses up one transmission of pending gossip,
// so pinging one member several times could keep the news of a join from all the others.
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
	if own.names != s.seen {
		s.seen = own.names
		s.restUntil = time.Time{}
		s.calmSince = changed
		s.agreed = 0
		s.disagreed = 0
		s.futile = 0
	}

	if s.agrees(own, theirs, known) {
		s.agreed++
		s.disagreed = 0
		return false
	}
	s.agreed = 0
	s.disagreed++

	farBehind := theirs.names.count > own.names.count+own.names.count/2+2
	lasting := s.disagreed >= syncDisagreements && time.Since(s.calmSince) >= s.calm()
	return farBehind || lasting
}

// agrees reports whether a comparison shows no gap. known is false if the member has sent no census.
func (s *syncer) agrees(own, theirs census, known bool) bool {
	if !known { // without a census, assume a gap only if the pool has grown
		grown := s.before == 0 || own.names.count-1-s.before >= 2+s.before/16
		return !grown
	}

	outdated := own == s.doubted && theirs.hasOtherVersions(own)
	return theirs.names == own.names && !outdated
}

// sync performs a push/pull with a member.
func (s *syncer) sync(m *Member) {
	p := s.pool
	began := time.Now()
	was, _ := p.tally.current()
	p.pushPull(guard.Name(m.ID, m.Boot), GossipAddr(m.ID)) // failures are counted; the next push/pull makes up for them

	own, _ := p.tally.current()
	s.syncs++
	s.futile++
	if own != was {
		s.futile = 0
	}
	s.seen = own.names
	s.disagreed = 0

	p.sleep(min(restFactor*time.Since(began), maxRest))
}
