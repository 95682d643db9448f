package jobs

import (
	"slices"
	"strings"

	"github.com/scagent/scagent/membership"
)

// PoolOf returns the member pool, which may have failed. kept reports whether the member list shows keepers. If two sets
// of keepers have met, pool is the one that gets the new jobs.
func PoolOf(members []membership.Member) (pool membership.Member, kept bool) {
	if pools := PoolsOf(members); len(pools) > 0 {
		return pools[0], true
	}
	return pool, slices.ContainsFunc(members, func(m membership.Member) bool {
		return m.Traits.Has(membership.Keeper) && m.Status.Present()
	})
}

// PoolsOf returns the member pool of each set of keepers, the present ones first. All hosts use the same order.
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

// poolOf is PoolOf that also counts the keepers that this host remembers.
func (o *Owners) poolOf(members []membership.Member) (pool membership.Member, kept bool) {
	pool, kept = PoolOf(members)
	return pool, kept || o.RemembersKeepers != nil && o.RemembersKeepers()
}

// presentPools returns the ids of the members pool that can be asked.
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
