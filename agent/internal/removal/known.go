package removal

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
)

// known returns a copy of the known members, without the keepers' node.
func (r *Remover) known() map[string]knownMember {
	r.mu.Lock()
	defer r.mu.Unlock()

	known := maps.Clone(r.state.Known)
	maps.DeleteFunc(known, func(_ string, m knownMember) bool { return m.Shared })
	return known
}

// noteMembers remembers the members that are present, and forgets those that cannot return.
func (r *Remover) noteMembers(ctx context.Context) {
	others := r.conns.Pool.Others()
	newcomers, removalsBefore := r.newcomers(others)
	proven := r.prove(ctx, newcomers)

	r.mu.Lock()
	defer r.mu.Unlock()

	if len(r.state.Grants) != removalsBefore { // a removal happened meanwhile, so the list and proofs are outdated
		return
	}

	now := time.Now()
	changed := false
	for _, m := range others {
		old, isKnown := r.state.Known[m.ID]
		_, isProven := proven[m.ID]
		trusted := isProven || removalsBefore == 0
		if !isKnown && (!trusted || len(r.state.Known) >= maxKnown) {
			continue
		}

		delete(r.state.Removed, m.ID)
		changed = changed || old.Name != m.Name || !slices.Equal(old.Addrs, m.Endpoints)
		r.state.Known[m.ID] = knownMember{
			Name:      m.Name,
			Addrs:     m.Endpoints,
			Seen:      now,
			Transient: m.Traits.Has(membership.Transient),
			Shared:    old.Shared || m.Traits.Has(membership.Replicated),
		}
	}

	for id, m := range r.state.Known {
		if r.isGone(id, m, now) {
			delete(r.state.Known, id)
			changed = true
		}
	}

	if changed || len(others) > 0 && now.Sub(r.saved) > refreshSeen {
		r.saveLocked()
	}
}

// isGone reports whether a known member is not expected to return.
func (r *Remover) isGone(id string, m knownMember, now time.Time) bool {
	if m.Transient && !m.Shared {
		listed, ok := r.conns.Pool.Member(id)
		return !ok || listed.Status == membership.Left
	}
	return now.Sub(m.Seen) > keepKnown
}

// newcomers returns the members that must prove that they have the current secret before they are
// remembered. It also returns the number of adopted removals. The proof is needed because, after a
// removal, gossip can still list the removed hosts and any identities that they have made up.
func (r *Remover) newcomers(others []*membership.Member) (ids []string, removals int) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if len(r.state.Grants) == 0 {
		return nil, 0
	}
	for _, m := range others {
		if _, ok := r.state.Known[m.ID]; !ok && len(ids) < maxNewcomers {
			ids = append(ids, m.ID)
		}
	}
	return ids, len(r.state.Grants)
}

// prove connects to the given members, and returns the rights in the certificate of each one that
// has an accepted secret.
func (r *Remover) prove(ctx context.Context, ids []string) map[string]secret.Peer {
	return forEachNode(ids, func(id string) (secret.Peer, error) {
		ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
		defer cancel()

		conn, err := r.conns.Dial(ctx, port.SortHTTP, id)
		if err != nil {
			return secret.Peer{}, err
		}
		defer conn.Close()
		return r.conns.Keys.PeerOf(conn)
	})
}

// Forget drops the key of a member, as if this node had never seen it. Tests of whole pools use it.
func (r *Remover) Forget(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.state.Known, id)
}
