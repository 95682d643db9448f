package keeper

import "time"

const (
	// electionTrips is the minimum number of round trips that a keeper waits for the leader before
	// it starts an election. A heartbeat waits for the response to the previous one, and takes
	// three round trips if it has to open a connection.
	electionTrips = 5
	// maxTickInterval caps the tick interval, so that a leader with one distant follower still
	// sends heartbeats often enough for a nearby one.
	maxTickInterval = 4 * tickInterval
	// tripAge is how long a keeper's measured round-trip time stays valid after its last response.
	tripAge = 30 * time.Second
)

// currentTick returns the interval between Raft ticks. It exceeds tickInterval only if another
// keeper is more than 200 ms away. It must be called from the replica's run goroutine.
func (r *replica) currentTick() time.Duration {
	var longest time.Duration
	for _, p := range r.peers {
		longest = max(longest, p.control.roundTrip())
	}

	tick := longest * electionTrips / electionTicks
	return min(max(tick, tickInterval), maxTickInterval)
}

// travelTime returns how much to add to the timeout of a request to node, to allow for its network
// latency.
func (k *Keeper) travelTime(node string) time.Duration {
	if k.cfg.TravelTime == nil {
		return 0
	}
	return k.cfg.TravelTime(node)
}
