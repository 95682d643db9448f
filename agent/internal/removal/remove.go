package removal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Remove locks hosts out of the pool. It is the agent's side of client.Client.Remove.
func (r *Remover) Remove(ctx context.Context, req api.RemoveRequest) (api.Removal, error) {
	r.making.Lock()
	defer r.making.Unlock()

	plan, err := r.planRemoval(ctx, req)
	if err == nil && !req.DryRun {
		err = r.applyRemoval(&plan)
	}
	if err != nil {
		return api.Removal{}, &api.Error{Code: api.CodeCannotRemove, Message: phrase.Clean(err.Error()), Status: http.StatusConflict}
	}
	return plan, nil
}

// checkRemoves returns the reason why this node cannot remove hosts.
func (r *Remover) checkRemoves() error {
	switch {
	case !r.conns.Secured():
		return errors.New("can't remove a host from a pool without a secret; hint: give a secret to only the hosts that you trust, see: scagent help secret")
	case r.rotation.PKI != nil:
		return errors.New("can't revoke certificates from the pool's own authority; hint: give the other hosts certificates from a new authority, then run: scagent secret rotate -now")
	case !r.conns.Submits():
		return errors.New("this host has only a worker token; hint: run the command on a host with the full secret")
	}
	return nil
}

// planRemoval returns the hosts that a request removes, and those that stay.
func (r *Remover) planRemoval(ctx context.Context, req api.RemoveRequest) (api.Removal, error) {
	var plan api.Removal
	if err := r.checkRemoves(); err != nil {
		return plan, err
	}

	hosts := r.knownHosts(ctx)
	for _, name := range req.Hosts {
		h, err := r.findHost(hosts, name)
		if earlier, ok := r.findRemoved(hosts, name); ok {
			h = earlier
		} else if err != nil {
			return plan, err
		}
		if !hasKnownHost(plan.Removed, h.ID) {
			plan.Removed = append(plan.Removed, h)
		}
	}

	for _, h := range hosts {
		confirmed := len(req.Stay) == 0 || slices.Contains(req.Stay, h.ID) || h.ID == r.conns.ID
		if confirmed && !hasKnownHost(plan.Removed, h.ID) {
			plan.Stay = append(plan.Stay, h)
		}
	}

	if err := r.checkKeepersStay(ctx, &plan); err != nil {
		return plan, err
	}

	var wg sync.WaitGroup
	if !plan.Repeated() {
		stay := slices.Clone(plan.Stay)
		wg.Go(func() { plan.LeftOut = r.findLeftOut(ctx, hosts, stay) })
	}
	r.markTokens(ctx, plan.Stay)
	wg.Wait()
	return plan, ctx.Err()
}

func hasKnownHost(hosts []api.KnownHost, id string) bool {
	return slices.ContainsFunc(hosts, func(h api.KnownHost) bool { return h.ID == id })
}

// knownHosts returns this host and all members whose keys it knows, sorted by name.
func (r *Remover) knownHosts(ctx context.Context) []api.KnownHost {
	r.noteMembers(ctx)

	self := r.conns.Pool.Self()
	hosts := []api.KnownHost{{
		ID:       self.ID,
		Name:     self.Name,
		Addr:     self.AddrPort.String(),
		Present:  true,
		LastSeen: api.Time{Time: time.Now()},
	}}
	for id, m := range r.known() {
		listed, _ := r.conns.Pool.Member(id)
		h := m.host(id)
		h.Present = listed.Status.Present()
		h.Outdated = listed.DocumentKnown && release.Check(m.Name, release.Number(listed.Document.Release)) != nil
		hosts = append(hosts, h)
	}

	slices.SortFunc(hosts, func(a, b api.KnownHost) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
	return hosts
}

// findHost returns the host with the given name or id, or an error if it can't be removed. An id
// takes precedence, because a host can choose any name.
func (r *Remover) findHost(hosts []api.KnownHost, name string) (api.KnownHost, error) {
	isID := hasKnownHost(hosts, name)
	var found []api.KnownHost
	var ids []string
	for _, h := range hosts {
		if h.ID == name || !isID && h.Name == name {
			found = append(found, h)
			state := "last seen " + h.LastSeen.Local().Format(time.DateTime)
			if h.Present {
				state = "alive"
			}
			ids = append(ids, fmt.Sprintf("%s (%s at %s)", h.ID, state, h.Addr))
		}
	}

	pool, _ := jobs.PoolOf(r.conns.Pool.Members())
	namesPool := pool.ID != "" && (name == pool.Name || name == pool.ID)
	switch {
	case len(found) == 0 && namesPool:
		return api.KnownHost{}, errors.New("\"pool\" is not a host, but a member that the keepers run; hint: stop using keepers with: scagent keep -none")
	case len(found) == 0:
		return api.KnownHost{}, fmt.Errorf("no host matches %q; hint: list the hosts with: scagent members; hint: to lock out everyone who has the secret, run: scagent secret rotate -now", name)
	case len(found) > 1:
		return api.KnownHost{}, fmt.Errorf("several hosts are named %q; hint: use the IDs of the ones to remove: %s", name, strings.Join(ids, ", "))
	case found[0].ID == r.conns.ID:
		return api.KnownHost{}, fmt.Errorf("%s can't remove itself, because it would know the new secret; hint: run the command on a host that stays in the pool", name)
	}
	return found[0], nil
}

// checkKeepersStay returns an error if a keeper would not get the new secret.
func (r *Remover) checkKeepersStay(ctx context.Context, plan *api.Removal) error {
	keepers := r.agent.Keepers(ctx).Keepers
	isKeeper := func(id string) bool {
		if len(keepers) > 0 {
			return slices.ContainsFunc(keepers, func(k api.Keeper) bool { return k.ID == id })
		}
		m, _ := r.conns.Pool.Member(id)
		return m.Traits.Has(membership.Keeper)
	}

	for _, h := range plan.Removed {
		if isKeeper(h.ID) {
			return fmt.Errorf("%s is a keeper; hint: first choose keepers without it: scagent keep HOST…", h.Name)
		}
	}
	return nil
}

// markTokens marks the present hosts that have a worker token. It asks for their certificates, because gossip can
// be forged.
func (r *Remover) markTokens(ctx context.Context, hosts []api.KnownHost) {
	var present []string
	for _, h := range hosts {
		if h.Present && h.ID != r.conns.ID {
			present = append(present, h.ID)
		}
	}

	proven := r.prove(ctx, present)
	for i, h := range hosts {
		peer, ok := proven[h.ID]
		hosts[i].Token = ok && !peer.Submit
	}
}

// applyRemoval replaces this node's secret, and sends the new one to the hosts that are staying. It
// records in plan which of them confirmed it. The others fetch it later.
func (r *Remover) applyRemoval(plan *api.Removal) error {
	if plan.Repeated() {
		r.deliver(plan.Stay, true) // include absent members: one without the new secret appears failed
		return nil
	}

	var removed []string
	var heirs []secret.Heir
	for _, h := range plan.Removed {
		removed = append(removed, h.ID)
	}
	for _, h := range plan.Stay {
		heirs = append(heirs, secret.Heir{Node: h.ID, TokenOnly: h.Token})
	}

	removal, next, err := r.conns.Keys.Chain().Remove(r.conns.ID, removed, heirs)
	if err != nil {
		return err
	}
	if err := r.adopt(grant{Removal: removal, Secret: storedSecret{next}}); err != nil {
		return err
	}

	r.deliver(plan.Stay, false)
	return nil
}
