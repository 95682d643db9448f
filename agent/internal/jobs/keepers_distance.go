package jobs

import "time"

// travelTime returns how much to add to the timeout of a request to node, to allow for its network
// latency.
func (o *Owners) travelTime(node string) time.Duration {
	if o.TravelTime == nil {
		return 0
	}
	return o.TravelTime(node)
}

// leaderPatience returns how long a request waits for the keepers to elect a new leader. It allows
// for the latency of two requests, one to the lost leader and one to the new leader.
func (o *Owners) leaderPatience() time.Duration {
	if o.TravelTime == nil {
		return poolPatience
	}

	pool, _ := PoolOf(o.Members())
	return poolPatience + 2*o.TravelTime(pool.ID)
}
