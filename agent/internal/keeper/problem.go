package keeper

import (
	"fmt"
	"slices"
	"strings"
)

// The sentences of this file state what this host has seen. A keeper that does not answer may be off, or only out of
// this host's reach. The first "; " separates the finding from the remedy.

// withCurrentNames returns hosts under the names that they have as members. The log has the name that a host had
// when it became a keeper.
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

// silentLeader returns a keeper that does not answer this host although others follow it, and the names of those.
// There are no followers unless they and the leader are a majority.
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
	return fmt.Sprintf("%s leads the keepers according to %s, but does not answer this host; if that lasts, check the connection to %s: scagent doctor",
		leader.Name, strings.Join(followers, " and "), leader.Name)
}

// silentKeeperProblem describes a keeper that does not answer this host, while the leader does.
func (v *view) silentKeeperProblem(h Host) string {
	if _, missed := v.Lacking[h.Node]; missed {
		return fmt.Sprintf("the keeper %s is away; start its agent, or name another in its place with: scagent keep", h.Name)
	}
	return fmt.Sprintf("the keeper %s does not answer this host, but the leader does not miss it so far; if that lasts, check the connection to %s: scagent doctor", h.Name, h.Name)
}

// noLeaderProblem describes keepers of which none is known to lead. here are those that answer.
func noLeaderProblem(here, away []string) string {
	switch {
	case len(here) == 0:
		return fmt.Sprintf("no keeper answers this host; check its network, or start the agent on %s, or, if all are lost for good, forget their jobs with: scagent force-leave %s",
			strings.Join(away, ", "), Name)
	case len(here) <= len(away):
		return fmt.Sprintf("this host reaches no majority of the keepers; check its network, or start the agent on %s, or, if those are lost for good, run on %s: scagent keep -recover",
			strings.Join(away, " or "), here[0])
	}
	return "the keepers have no leader at the moment; if that lasts, check that " + strings.Join(here, " and ") + " reach each other: scagent doctor"
}
