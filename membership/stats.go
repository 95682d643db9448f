package membership

import "github.com/scagent/scagent/membership/internal/guard"

// RefusalReasons returns the keys that Stats.Refused can have.
func RefusalReasons() []string { return guard.Reasons() }

// RefusedUnknownKey is the reason in Stats.Refused for packets sealed with an unknown key: that of another
// pool, or a newer one.
const RefusedUnknownKey = string(guard.ReasonUnknownKey)

// Stats are statistics of a Pool since its start.
type Stats struct {
	Members map[Status]int // by status, this node included

	// HealthScore is memberlist's health score of this node: 0 is healthy. From about 3 on, its
	// reports of failed members are unreliable.
	HealthScore int

	// Refused counts rejected and dropped input by reason.
	Refused map[string]uint64

	PacketsIn, PacketsOut uint64
	Streams               int // open streams accepted from other nodes

	DocumentsFetched    uint64
	DocumentFetchErrors uint64

	Joins      uint64 // successful push/pulls with seeds, absent peers and members
	JoinErrors uint64

	// Twin is true if another process has run with this node's id, which indicates a copied state
	// directory.
	Twin bool
}

// Stats returns current statistics.
func (p *Pool) Stats() Stats {
	s := Stats{
		Members:             p.view.countByStatus(),
		Refused:             p.counters.Snapshot(),
		PacketsIn:           p.transport.packetsIn.Load(),
		PacketsOut:          p.transport.packetsOut.Load(),
		Streams:             p.transport.streams.SlotsInUse(),
		DocumentsFetched:    p.docs.fetched.Load(),
		DocumentFetchErrors: p.docs.errors.Load(),
		Joins:               p.joins.Load(),
		JoinErrors:          p.joinErrors.Load(),
		Twin:                p.twin.Load(),
	}
	if p.running() {
		s.HealthScore = p.list.GetHealthScore()
	}
	return s
}
