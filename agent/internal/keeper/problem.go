package keeper

import (
	"fmt"
	"slices"
	"strings"
)

// The messages in this file state only what this host has observed, because a keeper that doesn't
// respond may be off, or merely unreachable from here. The first "; " separates the finding from
// the remedy.

// nextProblem joins problems, so that each starts a line of its own after the hints of the previous one.
const nextProblem = "; note: "

// withCurrentNames returns a copy of hosts with their current member names. The Raft log only has
// the name that a host had when it became a keeper.
func (k *Keeper) withCurrentNames(hosts []Host) []Host {
	hosts = slices.Clone(hosts)
	for _, current := range k.cfg.Announced() {
		for i := range hosts {
			if hosts[i].Node == current.Node {
				hosts[i].Name = current.Name
			}
		}
	}
	return hosts
}

// nameOf returns the current name of a keeper.
func (k *Keeper) nameOf(h Host) string { return k.withCurrentNames([]Host{h})[0].Name }

// silentLeader looks for a keeper that isn't responding to this host although other keepers follow
// it. It returns that leader and the names of its followers, or zero values unless together they
// form a majority.
func (v *view) silentLeader(hosts []Host) (leader Host, followers []string) {
	for _, h := range hosts {
		if v.statuses[h.Node].err == nil {
			continue
		}

		var names []string
		for _, other := range hosts {
			if v.statuses[other.Node].Follows == h.Node {
				names = append(names, other.Name)
			}
		}

		agrees := func(id uint64) bool {
			node := v.member(id).Node
			return node == h.Node || v.statuses[node].Follows == h.Node
		}
		if len(names) > 0 && v.majority(agrees) {
			return h, names
		}
	}
	return Host{}, nil
}

// silentLeaderProblem describes the result of silentLeader.
func silentLeaderProblem(leader Host, followers []string) string {
	return fmt.Sprintf("%s leads the keepers according to %s, but isn't responding to this host; hint: if this continues, check the connection to %s with: scagent doctor",
		leader.Name, strings.Join(followers, " and "), leader.Name)
}

// silentKeeperProblem describes a keeper that does not answer this host, while the leader does.
func (v *view) silentKeeperProblem(h Host) string {
	if _, missed := v.Lacking[h.Node]; missed {
		return fmt.Sprintf("keeper %s is away; hint: start its agent, or replace it with: scagent keep HOST HOST HOST", h.Name)
	}
	return fmt.Sprintf("keeper %s isn't responding to this host, but the leader hasn't reported it missing; hint: if this continues, check the connection to %s with: scagent doctor", h.Name, h.Name)
}

// noLeaderProblem describes the problem when no keeper is known to be the leader. here lists the
// keepers that respond, and away the others.
func noLeaderProblem(here, away []string) string {
	switch {
	case len(here) == 0:
		return fmt.Sprintf("no keeper is responding; hint: check this host's network, or start the agent on %s; hint: if all keepers are lost for good, give up their jobs with: scagent force-leave %s",
			strings.Join(away, ", "), Name)
	case len(here) <= len(away):
		return fmt.Sprintf("can't reach a majority of the keepers; hint: check this host's network, or start the agent on %s; hint: if they are lost for good, run this on %s: scagent keep -recover",
			strings.Join(away, " or "), here[0])
	}
	return "the keepers have no leader right now; hint: if this continues, check that " + strings.Join(here, " and ") + " can reach each other with: scagent doctor"
}
