package server

import (
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

// These names remain here for compatibility. Package jobs implements them.

// Peers sends requests to other nodes.
type Peers = jobs.Peers

// OwnersOf returns the IDs of the other nodes in the pool that may own a task. known reports
// whether the owner could also be a member that has left or failed.
func OwnersOf(members []membership.Member, id tasks.ID) (owners []string, known bool) {
	return jobs.OwnersOf(members, id)
}

// PoolOf returns the member "pool", through which the keepers accept new jobs. If there are
// several, it returns the one that gets the new jobs. That member may have failed. kept reports
// whether members includes any keepers.
func PoolOf(members []membership.Member) (pool membership.Member, kept bool) {
	return jobs.PoolOf(members)
}

// PoolsOf returns the member "pool" of each set of keepers, with those that are present first.
func PoolsOf(members []membership.Member) (pools []membership.Member) {
	return jobs.PoolsOf(members)
}
