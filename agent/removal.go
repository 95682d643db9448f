package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/agent/internal/rotation"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// `scagent remove` replaces the secret by one that only the known members get, see secret.Removal. The removed hosts
// have the old secret, so the new one travels on connections on which both ends prove their node keys
// (removalexchange.go).
//
// A member that is in touch with its pool adopts the first removal that reaches it. A member that was away first
// asks the members that it knew before, and adopts the removal that most of them have. An adoption is final: the
// member forgets the old secret, and with it every rotation and removal that follows from that secret.

const (
	askAlone     = 10 * time.Second // between two searches for a removal while no other member is present
	askAbsent    = time.Minute      // between two exchanges with absent members otherwise
	sleptAfter   = 30 * time.Second // a longer pause between two checks means that the host was suspended
	refreshSeen  = time.Hour        // how exact knownMember.Seen is on disk
	maxRoutine   = 3                // absent members that are asked without a sign of a removal
	meanVisitors = 16               // members of a large pool that ask one absent member at a check
	maxWitnesses = 32               // members that are asked which removal they have
	maxNewcomers = 8                // new members whose secret is checked at a time
)

// removals makes, adopts and passes on removals. Its first fields are constant from the start on.
type removals struct {
	path     string // of the state
	rotation *rotation.Rotation
	conns    *reach.Connector
	dismiss  func(ids []string) // see Agent.dismiss
	expel    func(id string)    // see Agent.expel

	making     sync.Mutex     // serializes the removals that this node makes
	notAdopted rate.Sometimes // limits a log line that each check would repeat

	// mu guards the fields below. It is held while the state is written. Lock order: that of the rotation, then mu.
	mu      sync.Mutex
	state   removalState
	away    bool      // this node may have missed a removal
	checked time.Time // the last check of watch, by the wall clock
	saved   time.Time
}

// open reads the state.
func (r *removals) open(path string, rot *rotation.Rotation) (err error) {
	r.path = path
	r.rotation = rot
	r.notAdopted.Interval = time.Minute
	r.state, err = loadRemovalState(path)
	r.away = len(r.state.Known) > 0
	r.checked = time.Now().Round(0)
	return err
}

// watch remembers the members, and looks for removals until the agent ends.
func (r *removals) watch() {
	var (
		refused uint64 // packets encrypted with unknown keys
		alive   int
		asked   time.Time
	)
	for {
		nowRefused := r.conns.Pool.Stats().Refused[membership.RefusedUnknownKey]
		nowAlive := r.countAlive()
		alone := nowAlive <= 1
		away := r.updateAway(alone)
		heardOtherKey := nowRefused > refused
		hasSign := heardOtherKey || nowAlive < alive // of a removal
		mustCatchUp := !alone || hasSign || time.Since(asked) >= askAlone

		switch {
		case away && mustCatchUp:
			r.catchUp(nil)
			asked = time.Now()
		case hasSign || time.Since(asked) >= askAbsent:
			r.visitAbsent(nowAlive, heardOtherKey)
			asked = time.Now()
		}
		refused = nowRefused
		alive = nowAlive

		if !r.isAway() {
			r.noteMembers(r.conns.Context)
		}
		r.unlistRemoved()

		if !wake.Wait(r.conns.Context, r.conns.Beat(rotation.Interval)) {
			return
		}
	}
}

func (r *removals) countAlive() (n int) {
	for m := range r.conns.Pool.Present() {
		if m.Status == membership.Alive {
			n++
		}
	}
	return n
}

// updateAway records a check, and reports whether this node may have missed a removal.
func (r *removals) updateAway(alone bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.away = len(r.state.Known) > 0 && (alone || r.isAwayLocked())
	r.checked = time.Now().Round(0)
	return r.away
}

func (r *removals) isAway() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.isAwayLocked()
}

func (r *removals) isAwayLocked() bool { return r.away || time.Since(r.checked) > sleptAfter }

// known returns a copy of the known members, without the member pool.
func (r *removals) known() map[string]knownMember {
	r.mu.Lock()
	defer r.mu.Unlock()

	known := maps.Clone(r.state.Known)
	maps.DeleteFunc(known, func(_ string, m knownMember) bool { return m.Shared })
	return known
}

// noteMembers remembers the members that are present, and forgets those that cannot return.
func (r *removals) noteMembers(ctx context.Context) {
	others := r.conns.Pool.Others()
	newcomers, removalsBefore := r.newcomers(others)
	proven := r.prove(ctx, newcomers)

	r.mu.Lock()
	defer r.mu.Unlock()

	if len(r.state.Grants) != removalsBefore { // the list and the proofs are older than the secret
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
			Outdated:  !m.Traits.Has(membership.KnowsRemovals),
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
func (r *removals) isGone(id string, m knownMember, now time.Time) bool {
	if m.Transient && !m.Shared {
		listed, ok := r.conns.Pool.Member(id)
		return !ok || listed.Status == membership.Left
	}
	return now.Sub(m.Seen) > keepKnown
}

// newcomers returns the members that must prove the current secret before they are remembered, and the number of
// adopted removals. After a removal, gossip can still list the removed hosts and identities that they have made.
func (r *removals) newcomers(others []*membership.Member) (ids []string, removals int) {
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

// prove connects to members, and returns the certified rights of those that have an accepted secret.
func (r *removals) prove(ctx context.Context, ids []string) map[string]secret.Peer {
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

// forEachNode calls f for several nodes at once, and returns the results of the calls that succeeded.
func forEachNode[T any](ids []string, f func(id string) (T, error)) map[string]T {
	var (
		wg      sync.WaitGroup
		mu      sync.Mutex
		results = map[string]T{}
		slots   = make(chan struct{}, 2*maxWitnesses)
	)
	for _, id := range ids {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()

			result, err := f(id)
			if err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			results[id] = result
		})
	}
	wg.Wait()
	return results
}

func (r *removals) saveLocked() {
	r.saved = time.Now()
	if err := home.WriteJSON(r.path, &r.state); err != nil {
		r.conns.Logger.Warn("agent: the keys of the members are not stored", "err", err)
	}
}

// NoteRotation records that another member has changed the current secret.
func (r *removals) NoteRotation(from, to *secret.Secret) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.state.noteRotation(from, to, time.Now())
	r.saveLocked()
}

// Withdraws reports whether a removal has replaced a secret of the chain.
func (r *removals) Withdraws(c secret.Chain) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.state.Grants) > 0 && r.state.withdraws(c)
}

// HasAdopted reports whether this node has adopted a removal.
func (r *removals) HasAdopted() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.state.Grants) > 0
}

// Newest returns the secret of the last removal. There must be one.
func (r *removals) Newest() *secret.Secret {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state.Grants[len(r.state.Grants)-1].Secret.Secret
}

// bases returns the secrets whose removals this node accepts.
func (r *removals) bases() secret.Chain {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state.bases(r.conns.Keys.Chain(), time.Now())
}

// applies reports whether a grant is a valid removal of one of the bases, with this node as an heir.
func (r *removals) applies(g *grant, bases secret.Chain) bool {
	if g == nil || !g.valid() {
		return false
	}
	_, isHeir := g.Removal.Heir(r.conns.ID)
	adopted := slices.ContainsFunc(bases, func(e secret.Entry) bool { return g.Removal.Introduces(e.Secret) })
	return isHeir && !adopted && g.Removal.SignedBy(bases)
}

// adopt replaces all secrets of this node by that of a grant. After an error nothing has changed.
func (r *removals) adopt(g grant) error {
	install := func() error {
		err := r.store(g)
		if err == nil {
			r.dismiss(g.Removal.Removed)
		}
		return err
	}

	return r.rotation.Replace(install, func() {
		for _, id := range g.Removal.Removed {
			r.expel(id)
		}
		r.conns.Logger.Info("agent: hosts were removed, and the secret was replaced",
			logs.Quoted("removed", g.Removal.Removed), logs.Quoted("by", g.Removal.Maker))
	})
}

// store writes a grant to the state, and then gives its secret to the keyring.
func (r *removals) store(g grant) error {
	r.mu.Lock()
	defer r.mu.Unlock()

	keys := r.conns.Keys
	bases := r.state.bases(keys.Chain(), time.Now())
	switch {
	case !r.applies(&g, bases):
		return errors.New("the removal does not replace a secret of this node")
	case !keys.Submits():
		g.Secret.Secret = g.Secret.Token()
	case !g.Secret.Full():
		return errors.New("the member has only the worker token of the new secret")
	}

	next := r.state.after(g, slices.Concat(bases, keys.History()))
	if err := home.WriteJSON(r.path, &next); err != nil {
		return fmt.Errorf("the new secret cannot be stored: %w", err)
	}
	r.state = next
	return keys.Reset(g.Secret.Secret)
}

// unlistRemoved takes the hosts that this node has removed off the member lists, as soon as they count as failed.
func (r *removals) unlistRemoved() {
	for _, id := range r.removedHere() {
		if m, ok := r.conns.Pool.Member(id); ok && m.Status == membership.Failed {
			_, _ = r.conns.Pool.ForceLeave(id) // the next check tries again
		}
	}
}

// removedHere returns the hosts that this node has removed, except those that were let in again.
func (r *removals) removedHere() (ids []string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, g := range r.state.Grants {
		for _, id := range g.Removal.Removed {
			if _, back := r.state.Known[id]; !back && g.Removal.Maker == r.conns.ID {
				ids = append(ids, id)
			}
		}
	}
	return ids
}
