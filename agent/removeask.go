package agent

import (
	"cmp"
	"context"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/secret"
)

// findRemoved returns the host with a name or an id that an earlier removal has shut out. A member takes precedence.
func (a *Agent) findRemoved(members []api.KnownHost, name string) (api.KnownHost, bool) {
	removed := a.removals.removedHosts()
	if m, ok := removed[name]; ok {
		return m.removedHost(name), true
	}
	if slices.ContainsFunc(members, func(h api.KnownHost) bool { return h.ID == name || h.Name == name }) {
		return api.KnownHost{}, false
	}

	for id, m := range removed {
		if m.Name == name {
			return m.removedHost(id), true
		}
	}
	return api.KnownHost{}, false
}

func (m knownMember) host(id string) api.KnownHost {
	h := api.KnownHost{ID: id, Name: m.Name, LastSeen: api.Time{Time: m.Seen}, Outdated: m.Outdated}
	if len(m.Addrs) > 0 {
		h.Addr = m.Addrs[0].String()
	}
	return h
}

func (m knownMember) removedHost(id string) api.KnownHost {
	h := m.host(id)
	h.RemovedBefore = true
	return h
}

// lastingHosts returns the known members that keep their keys when they are off.
func (r *removals) lastingHosts() (hosts []api.KnownHost) {
	for id, m := range r.known() {
		if !m.Transient {
			hosts = append(hosts, m.host(id))
		}
	}
	return hosts
}

// findLeftOut returns the hosts that members know, and this node does not. It asks only members that stay. The
// result is a warning: no answer adds an heir.
func (a *Agent) findLeftOut(ctx context.Context, known, stay []api.KnownHost) (leftOut []api.KnownHost) {
	var witnesses []string
	for _, h := range stay {
		if h.Present && !h.Outdated && h.ID != a.id.ID {
			witnesses = append(witnesses, h.ID)
		}
	}
	answers := forEachNode(pickNodes(witnesses, maxWitnesses), func(id string) (exchange, error) {
		return a.removals.send(ctx, id, exchange{WantKnown: true})
	})

	seen := map[string]bool{}
	for _, h := range known {
		seen[h.ID] = true
	}
	for id := range a.removals.removedHosts() {
		seen[id] = true
	}

	for _, witness := range stay {
		for _, h := range answers[witness.ID].Known {
			if !seen[h.ID] {
				seen[h.ID] = true
				leftOut = append(leftOut, api.KnownHost{ID: h.ID, Name: h.Name, Addr: h.Addr, LastSeen: h.LastSeen, KnownTo: witness.Name})
			}
		}
	}
	return leftOut
}

// deliver sends the newest removal to the members that need it, and records their answers in hosts. It tries absent
// members only if absentToo is set.
func (a *Agent) deliver(hosts []api.KnownHost, absentToo bool) {
	visited := map[string]*api.KnownHost{}
	var ids []string
	for i := range hosts {
		h := &hosts[i]
		switch {
		case h.ID == a.id.ID:
			h.Updated = true
			h.FileProblem = a.rotation.FileProblem()
		case !h.Outdated && (h.Present || absentToo):
			visited[h.ID] = h
			ids = append(ids, h.ID)
		}
	}

	forEachNode(ids, func(id string) (struct{}, error) {
		answer, err := a.removals.visit(a.ctx, id) // it goes on if the client disconnects
		a.recordAnswer(visited[id], answer, err)
		return struct{}{}, nil
	})
}

// recordAnswer records whether a member has the secret of the newest removal, or a later one.
func (a *Agent) recordAnswer(h *api.KnownHost, answer exchange, err error) {
	if err != nil {
		h.Problem = "it may or may not have the new secret, because the request failed: " + err.Error()
		return
	}

	h.Updated = slices.ContainsFunc(a.access.Keys.History(), func(e secret.Entry) bool {
		_, claimed := answer.Claims[e.Secret.Cluster()]
		return claimed
	})
	if h.Updated {
		h.FileProblem = answer.FileProblem
		return
	}
	h.Problem = "it answers, but does not have the new secret: " + cmp.Or(answer.Refusal, "see the log of its agent")
}
