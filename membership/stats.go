package membership

import "github.com/scagent/scagent/membership/internal/guard"

// RefusalReasons is for scagent's own use. It returns all keys that can occur in Stats.Refused.
func RefusalReasons() []string { return guard.Reasons() }

// RefusedUnknownKey is for scagent's own use. It is the key in Stats.Refused that counts packets
// encrypted with an unknown key, which means that they come from another pool or use a newer
// secret.
const RefusedUnknownKey = string(guard.ReasonUnknownKey)

// Stats is for scagent's own use. It contains a Pool's statistics since it started.
type Stats struct {
	Members map[Status]int // number of members with each status, including this node

	// HealthScore is memberlist's score for this node's own health, where 0 is healthy. From about
	// 3 upwards, this node's reports of failed members are unreliable.
	HealthScore int

	// Refused counts rejected and dropped input by reason.
	Refused map[string]uint64

	PacketsIn, PacketsOut uint64
	Streams               int // open streams accepted from other nodes

	DocumentsFetched    uint64
	DocumentFetchErrors uint64

	Joins      uint64 // successful state exchanges with seeds, absent peers and members
	JoinErrors uint64

	// Twin is true if another process has run with this node's id, which indicates a copied state
	// directory.
	Twin bool
}

// Stats is for scagent's own use. It returns the Pool's current statistics.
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
