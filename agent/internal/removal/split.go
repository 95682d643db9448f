package removal

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Two hosts can each replace the same secret before either learns of the other. Adoption is final,
// so the pool then splits into two parts. Members only report the split. Either removal may have
// come from a stolen host, so the user must choose.

// maxShownRemovals is the maximum number of removals in a response. Each one lists all the
// remaining members, and together they must fit in maxExchangeBytes.
const maxShownRemovals = 4

// sharesSecret reports whether claims include one of this node's secrets.
func (r *Remover) sharesSecret(claims secret.Claims) bool {
	return slices.ContainsFunc(r.conns.Keys.History(), func(e secret.Entry) bool {
		_, claimed := claims[e.Secret.Cluster()]
		return claimed
	})
}

// removalsInForce returns the adopted removals, the oldest first. It returns none if the user has given this node an
// unrelated secret since the last one.
func (r *Remover) removalsInForce() (removals []*secret.Removal) {
	r.mu.Lock()
	defer r.mu.Unlock()

	grants := r.state.Grants
	if len(grants) == 0 || !r.conns.Keys.History().Has(grants[len(grants)-1].Secret.Secret) {
		return nil
	}

	for _, g := range grants {
		removals = append(removals, g.Removal)
	}
	return removals
}

// shownRemovals returns this node's newest removals, for the response to a member that has a
// different secret.
func (r *Remover) shownRemovals() (shown []secret.Removal) {
	all := r.removalsInForce()
	for _, removal := range all[max(0, len(all)-maxShownRemovals):] {
		shown = append(shown, *removal)
	}
	return shown
}

// rivalRemovals returns the removals that the sender of an answer has adopted since it split from this node.
// Without a split there are none.
func (r *Remover) rivalRemovals(answer exchange) []secret.Removal {
	if len(answer.Removals) > maxShownRemovals {
		return nil
	}

	own := r.removalsInForce()
	for i, theirs := range slices.Backward(answer.Removals) {
		// A common removal shows that any earlier split has ended.
		id := theirs.ID()
		if slices.ContainsFunc(own, func(o *secret.Removal) bool { return o.ID() == id }) {
			return nil
		}

		if slices.ContainsFunc(own, theirs.SignedByBaseOf) {
			return answer.Removals[i:]
		}
	}
	return nil
}

// logSplit logs an error if the answer of a member shows a split.
func (r *Remover) logSplit(node string, answer exchange) {
	if len(r.rivalRemovals(answer)) == 0 {
		return
	}

	r.splitLog.Do(func() {
		r.conns.Logger.Error("agent: two removals have split the pool (to fix this, run: scagent doctor)", "member", node)
	})
}

// FindSplit asks some members for their removals, and returns a finding if the pool is split.
func (r *Remover) FindSplit(ctx context.Context) (f api.Finding, found bool) {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout/2)
	defer cancel()

	answers := forEachNode(r.splitWitnesses(), func(id string) (exchange, error) {
		return r.send(ctx, id, r.message(id, nil))
	})

	var otherPart, removedThere []string
	for id, answer := range answers {
		for _, rival := range r.rivalRemovals(answer) {
			otherPart = append(otherPart, id)
			removedThere = append(removedThere, rival.Removed...)
		}
	}
	if len(otherPart) == 0 {
		return api.Finding{}, false
	}
	return splitFinding(r.knownNames(otherPart), r.knownNames(removedThere)), true
}

// splitWitnesses returns the members to ask about a split. Absent members come first, but live ones
// are included because just after a split, the other part still appears alive.
func (r *Remover) splitWitnesses() []string {
	var absent, alive []string
	for _, id := range r.reachable() {
		if m, _ := r.conns.Pool.Member(id); m.Status == membership.Alive {
			alive = append(alive, id)
		} else {
			absent = append(absent, id)
		}
	}

	absent = pickNodes(absent, maxWitnesses)
	return append(absent, pickNodes(alive, maxWitnesses-len(absent))...)
}

// knownNames returns the sorted names of nodes, quoted for a shell. It omits the hosts that this node has shut out.
func (r *Remover) knownNames(ids []string) (names []string) {
	for id, m := range r.known() {
		if slices.Contains(ids, id) {
			names = append(names, tasks.QuoteWord(phrase.Clean(m.Name)))
		}
	}

	slices.Sort(names)
	return names
}

// splitFinding describes a split pool and how to repair it. The hosts that only the other part has
// removed can still get this part's secret, so they must be removed here too before that secret is
// copied.
func splitFinding(otherPart, removedThere []string) api.Finding {
	others := strings.Join(otherPart, ", ")
	steps := fmt.Sprintf("copy this host's secret file, or a new worker token, to %s, and restart the agent there", others)
	if len(removedThere) > 0 {
		steps = fmt.Sprintf("first repeat the other part's removal here (scagent remove %s), then %s", strings.Join(removedThere, " "), steps)
	}

	return api.Finding{
		Cause:  api.CauseSplit,
		Text:   "two removals have split the pool, and the other part includes " + others,
		Remedy: "on just one trusted host that has the full secret: " + steps,
	}
}
