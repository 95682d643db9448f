package jobs

import (
	"net/http"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/inherited"
	"github.com/scagent/scagent/tasks/store/release"
)

// PoolOf returns the keepers' node, the member named "pool", even if it has failed. kept reports
// whether members shows that the pool has keepers. If two sets of keepers have met, it returns the
// node that gets new jobs.
func PoolOf(members []membership.Member) (pool membership.Member, kept bool) {
	if pools := PoolsOf(members); len(pools) > 0 {
		return pools[0], true
	}
	return pool, slices.ContainsFunc(members, func(m membership.Member) bool {
		return m.Traits.Has(membership.Keeper) && m.Status.Present()
	})
}

// PoolsOf returns the node of each set of keepers, with the present ones first. The order is the
// same on all hosts.
func PoolsOf(members []membership.Member) (pools []membership.Member) {
	for _, m := range members {
		if m.Traits.Has(membership.Replicated) && m.Status != membership.Left {
			pools = append(pools, m)
		}
	}

	slices.SortFunc(pools, func(a, b membership.Member) int {
		switch {
		case a.Status.Present() == b.Status.Present():
			return strings.Compare(a.ID, b.ID)
		case a.Status.Present():
			return -1
		}
		return 1
	})
	return pools
}

// poolOf is like PoolOf, but kept is also true if this host remembers keepers that aren't in
// members.
func (o *Owners) poolOf(members []membership.Member) (pool membership.Member, kept bool) {
	pool, kept = PoolOf(members)
	return pool, kept || o.RemembersKeepers != nil && o.RemembersKeepers()
}

// presentPools returns the ids of the keepers' nodes that are present, one for each set of keepers.
// o may be nil.
func (o *Owners) presentPools() (ids []string) {
	if o == nil || o.Keeping == nil {
		return nil
	}
	for _, pool := range PoolsOf(o.Members()) {
		if pool.Status.Present() {
			ids = append(ids, pool.ID)
		}
	}
	return ids
}

// checkKeepersFor returns an error if a keeper that may come to schedule t is too old for it.
func (o *Owners) checkKeepersFor(t *tasks.Task) error {
	if !inherited.AreRequired(t) {
		return nil
	}

	for m := range o.Present() {
		n := release.Number(m.Document.Release) // 0 until the document has arrived
		if err := release.CheckInheritance(m.Name, n); err != nil && n != 0 && m.Traits.Has(membership.Keeper) {
			return &api.Error{Code: api.CodeTooOld, Message: err.Error(), Status: http.StatusConflict}
		}
	}
	return nil
}
