package removal

import (
	"cmp"
	"context"

	"github.com/scagent/scagent/agent/api"
)

func (m knownMember) host(id string) api.KnownHost {
	h := api.KnownHost{ID: id, Name: m.Name, LastSeen: api.Time{Time: m.Seen}}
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

// lastingHosts returns the known members whose keys survive a restart.
func (r *Remover) lastingHosts() (hosts []api.KnownHost) {
	for id, m := range r.known() {
		if !m.Transient {
			hosts = append(hosts, m.host(id))
		}
	}
	return hosts
}

// findLeftOut returns the hosts that other members know but this node doesn't, and that would
// therefore not get the new secret. It asks only members that are staying. The result is just a
// warning: a response never adds a host to those that get the secret.
func (r *Remover) findLeftOut(ctx context.Context, known, stay []api.KnownHost) (leftOut []api.KnownHost) {
	var witnesses []string
	for _, h := range stay {
		if h.Present && h.ID != r.conns.ID {
			witnesses = append(witnesses, h.ID)
		}
	}
	answers := forEachNode(pickNodes(witnesses, maxWitnesses), func(id string) (exchange, error) {
		return r.send(ctx, id, exchange{WantKnown: true})
	})

	seen := map[string]bool{}
	for _, h := range known {
		seen[h.ID] = true
	}
	for id := range r.removedHosts() {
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
func (r *Remover) deliver(hosts []api.KnownHost, absentToo bool) {
	visited := map[string]*api.KnownHost{}
	var ids []string
	for i := range hosts {
		h := &hosts[i]
		switch {
		case h.ID == r.conns.ID:
			h.Updated = true
			h.FileProblem = r.rotation.FileProblem()
		case h.Present || absentToo:
			visited[h.ID] = h
			ids = append(ids, h.ID)
		}
	}

	forEachNode(ids, func(id string) (struct{}, error) {
		answer, err := r.visit(r.conns.Context, id) // not the request's context, so that it continues if the client disconnects
		r.recordAnswer(visited[id], answer, err)
		return struct{}{}, nil
	})
}

// recordAnswer records whether a member has the secret of the newest removal, or a later one.
func (r *Remover) recordAnswer(h *api.KnownHost, answer exchange, err error) {
	if err != nil {
		h.Problem = "the request failed, so it may not have the new secret: " + err.Error()
		return
	}

	h.Updated = r.sharesSecret(answer.Claims)
	if h.Updated {
		h.FileProblem = answer.FileProblem
		return
	}

	if len(r.rivalRemovals(answer)) > 0 {
		h.Problem = "it accepted a different removal, so the pool is split, see: scagent doctor"
		return
	}
	h.Problem = "it responded, but doesn't have the new secret: " + cmp.Or(answer.Refusal, "see its agent's log")
}
