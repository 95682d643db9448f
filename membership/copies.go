package membership

import (
	"slices"
	"time"

	"github.com/scagent/scagent/membership/internal/guard"
)

// If a state directory is copied to another host, for example within a disk image, several live
// processes have the same node id. The pool lists the oldest of them as the member. The others are
// copies until they generate ids of their own.

// copyAge is how long a process must have been alive before it is reported as a copy. The delay is
// needed because a host that restarted with another address looks like a copy until gossip declares
// its old process dead.
const copyAge = 2 * time.Second

// Copies is for scagent's own use. It returns the live processes that use the same id as a listed
// member, which happens when a state directory is copied to another host. Each is returned as a
// Member with that id, and the listed member itself is left out. For this node's own id, Copies
// returns all other processes, even if this node is the copy.
func (p *Pool) Copies() []Member {
	now := time.Now()
	ownEndpoints := p.ownEndpoints()

	var found []process
	p.mu.Lock()
	for id := range p.roster.unsettled {
		own := id == p.config.ID
		endpoints := ownEndpoints // the listed member's endpoints
		if !own {
			endpoints = p.roster.current(id, now).meta.endpoints
		}

		for _, proc := range p.roster.nodes[id] {
			runsElsewhere := proc.status() == Alive && !slices.Equal(proc.meta.endpoints, endpoints)
			oldEnough := own || now.Sub(proc.since) >= copyAge
			if runsElsewhere && oldEnough && !proc.meta.traits.Has(Replicated) {
				found = append(found, *proc)
			}
		}
	}
	p.mu.Unlock()

	list := make([]Member, len(found))
	for i, f := range found {
		list[i] = *p.memberOf(&f)
	}
	slices.SortFunc(list, func(a, b Member) int { return compareMembers(&a, &b) })
	return list
}

// OlderBoot is for scagent's own use. It reports whether a is an earlier start of a node than b,
// where both are values of Member.Boot.
func OlderBoot(a, b string) bool { return guard.CompareBoots(a, b) < 0 }
