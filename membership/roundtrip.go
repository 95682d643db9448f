package membership

import (
	"slices"
	"sync"
	"time"
)

const (
	// allowedTrips is how many round trips a request may take. Connecting, the TLS handshake and
	// the request itself need one each. A connection that the other node opens, or one through a
	// relay, needs up to three more.
	allowedTrips = 6
	// maxRoundTrip caps each measurement. A longer time indicates a stalled host, not a distant
	// one.
	maxRoundTrip = 2 * time.Second
)

// RoundTrip is for scagent's own use. It estimates a round-trip time as the median of the last
// three measurements, so that one lost packet has no effect. The zero value is ready to use.
type RoundTrip struct {
	last [3]time.Duration // the newest first
	n    int              // how many are set
}

// Add is for scagent's own use. It records a measurement, capped at two seconds.
func (r *RoundTrip) Add(d time.Duration) {
	copy(r.last[1:], r.last[:])
	r.last[0] = min(d, maxRoundTrip)
	r.n = min(r.n+1, len(r.last))
}

// Estimate is for scagent's own use. It returns the median of the last three measurements. With
// only two measurements it returns the shorter, and with none it returns 0.
func (r RoundTrip) Estimate() time.Duration {
	slices.Sort(r.last[:r.n])
	return r.last[max(r.n-1, 0)/2]
}

// roundTrips stores the round-trip estimates for other nodes.
type roundTrips struct {
	mu     sync.Mutex // guards the fields below
	byNode Recent[string, RoundTrip]
	toAny  RoundTrip
}

// NoteRoundTrip is for scagent's own use. It records how long a round trip to a node took, for
// [Pool.TravelTime]. The Pool also measures its own probes, but in a large pool they reach each
// member only rarely, and a distant member may not answer them in time.
func (p *Pool) NoteRoundTrip(node string, took time.Duration) {
	p.trips.mu.Lock()
	defer p.trips.mu.Unlock()

	trip, _ := p.trips.byNode.Get(node, Forever)
	trip.Add(took)
	p.trips.byNode.Put(node, trip)
	p.trips.toAny.Add(took)
}

// TravelTime is for scagent's own use. It returns the network delay to allow for one request to a
// node, including opening the connection, so that callers can add it to their short timeouts. The
// delay is six round trips: a few milliseconds on a LAN, and at most 12 s. For a node that hasn't
// been measured, it uses the latest measurements to any node.
func (p *Pool) TravelTime(node string) time.Duration {
	p.trips.mu.Lock()
	defer p.trips.mu.Unlock()

	trip, measured := p.trips.byNode.Get(node, Forever)
	if !measured {
		trip = p.trips.toAny
	}
	return allowedTrips * trip.Estimate()
}
