package membership

import (
	"slices"
	"sync"
	"time"
)

const (
	// allowedTrips is how many round trips a request may take. The connection, TLS and the request need one each.
	// A connection that the other node opens, or one through a relay, needs up to three more.
	allowedTrips = 6
	// maxRoundTrip bounds a measurement. A longer one shows a stalled host, not a distant one.
	maxRoundTrip = 2 * time.Second
)

// RoundTrip estimates a round-trip time as the median of the last three measurements, so that one lost packet has no
// effect. The zero value has no measurement.
type RoundTrip struct {
	last [3]time.Duration // the newest first
	n    int              // how many are set
}

// Add adds a measurement.
func (r *RoundTrip) Add(d time.Duration) {
	copy(r.last[1:], r.last[:])
	r.last[0] = min(d, maxRoundTrip)
	r.n = min(r.n+1, len(r.last))
}

// Estimate returns the round-trip time, or 0 without a measurement. Of two measurements it returns the shorter.
func (r RoundTrip) Estimate() time.Duration {
	slices.Sort(r.last[:r.n])
	return r.last[max(r.n-1, 0)/2]
}

// roundTrips has the round-trip times to other nodes.
type roundTrips struct {
	mu     sync.Mutex // guards the fields below
	byNode Recent[string, RoundTrip]
	toAny  RoundTrip
}

// NoteRoundTrip records how long an exchange with a node took. The Pool measures its own probes, but these reach each
// member of a large pool only rarely, and a distant member not in time.
func (p *Pool) NoteRoundTrip(node string, took time.Duration) {
	p.trips.mu.Lock()
	defer p.trips.mu.Unlock()

	trip, _ := p.trips.byNode.Get(node, Forever)
	trip.Add(took)
	p.trips.byNode.Put(node, trip)
	p.trips.toAny.Add(took)
}

// TravelTime returns how long the packets of one request to a node may be on their way, including those that open the
// connection. Callers add it to their time limits. It is a few milliseconds on a LAN, and at most 12 s. A node without
// a measurement counts as being as distant as the nodes that were measured last.
func (p *Pool) TravelTime(node string) time.Duration {
	p.trips.mu.Lock()
	defer p.trips.mu.Unlock()

	trip, measured := p.trips.byNode.Get(node, Forever)
	if !measured {
		trip = p.trips.toAny
	}
	return allowedTrips * trip.Estimate()
}
