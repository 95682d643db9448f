package keeper

import "time"

const (
	// electionTrips is how many round trips a keeper waits for the leader, at least. A heartbeat waits for the answer to
	// the previous one, and needs three round trips if it has to open a connection.
	electionTrips = 5
	// maxTickInterval keeps the heartbeats of a leader with a distant follower frequent enough for a near one.
	maxTickInterval = 4 * tickInterval
	// tripAge is how long the round trip to a keeper counts after its last answer.
	tripAge = 30 * time.Second
)

// currentTick returns the time between two ticks of Raft. It exceeds tickInterval only if another keeper is more than
// 200 ms away. Only the goroutine run calls it.
func (r *replica) currentTick() time.Duration {
	var longest time.Duration
	for _, p := range r.peers {
		longest = max(longest, p.control.roundTrip())
	}

	tick := longest * electionTrips / electionTicks
	return min(max(tick, tickInterval), maxTickInterval)
}

// travelTime returns what the distance of a node adds to the time limit of a request.
func (k *Keeper) travelTime(node string) time.Duration {
	if k.cfg.TravelTime == nil {
		return 0
	}
	return k.cfg.TravelTime(node)
}
