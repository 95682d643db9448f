package membership

import (
	"slices"
	"time"

	"github.com/scagent/scagent/membership/internal/guard"
)

// If a state directory is copied to another host, for example within a disk image, several live
// processes have the same node id. The pool lists the oldest of them as the member. The others are
// copies until they generate ids of their own.

// copyAge is how long a process must have been alive before it counts as a copy. A host that
// restarted with another address looks like a copy until gossip declares its old process dead.
const copyAge = 2 * time.Second

// Copies returns the live processes that share the id of a member, without that member. Each is
// returned as a Member with the shared id. For the id of this node, Copies returns all other
// processes, even if this node is the copy.
func (p *Pool) Copies() []Member {
	now := time.Now()
	ownEndpoints := p.ownEndpoints()

	var found []process
	p.mu.Lock()
	for id := range p.roster.unsettled {
		own := id == p.config.ID
		endpoints := ownEndpoints // of the member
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

// OlderBoot reports whether boot a of a node identifies an earlier start than boot b.
func OlderBoot(a, b string) bool { return guard.CompareBoots(a, b) < 0 }
