package jobs

import "time"

// travelTime returns what the distance of a node adds to the time limit of a request.
func (o *Owners) travelTime(node string) time.Duration {
	if o.TravelTime == nil {
		return 0
	}
	return o.TravelTime(node)
}

// leaderPatience returns how long a request waits for the next leader of the keepers. One question goes to the lost
// leader, and one to the next.
func (o *Owners) leaderPatience() time.Duration {
	if o.TravelTime == nil {
		return poolPatience
	}

	pool, _ := PoolOf(o.Members())
	return poolPatience + 2*o.TravelTime(pool.ID)
}
