package server

import (
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

// These names are released, and package jobs implements them.

// Peers sends requests to other nodes.
type Peers = jobs.Peers

// OwnersOf returns the other nodes in the pool that may own a task. known reports that a member which has left or failed
// may be the owner.
func OwnersOf(members []membership.Member, id tasks.ID) (owners []string, known bool) {
	return jobs.OwnersOf(members, id)
}

// PoolOf returns the member pool that gets new jobs, which may have failed. kept reports whether the member list shows keepers.
func PoolOf(members []membership.Member) (pool membership.Member, kept bool) {
	return jobs.PoolOf(members)
}

// PoolsOf returns the member pool of each set of keepers, the present ones first.
func PoolsOf(members []membership.Member) (pools []membership.Member) {
	return jobs.PoolsOf(members)
}
