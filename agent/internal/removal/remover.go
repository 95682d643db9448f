package removal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/agent/internal/rotation"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/observe/logs"
)

const (
	askAlone     = 10 * time.Second // between two searches for a removal while no other member is present
	askAbsent    = time.Minute      // between two exchanges with absent members otherwise
	sleptAfter   = 30 * time.Second // a longer pause between two checks means that the host was suspended
	refreshSeen  = time.Hour        // how often knownMember.Seen is saved to disk
	maxRoutine   = 3                // absent members that visitAbsent asks at a time
	meanVisitors = 16               // mean number of members that contact a single absent member per round
	maxWitnesses = 32               // members that are asked which removal they have
	maxNewcomers = 8                // new members whose secret is checked at a time
)

// Agent is what a Remover needs from the agent.
type Agent interface {
	// Keepers returns the keepers of the pool, all of which must stay.
	Keepers(ctx context.Context) api.Keepers
	// Dismiss kills the attempts that run on removed hosts. Their connections are still open.
	Dismiss(ids []string)
	// Expel drops a removed host and its tasks. Its connections are closed by then.
	Expel(id string)
}

// Remover removes hosts from the pool, adopts the removals that other members make, and passes them
// on. It implements rotation.Removals.
type Remover struct {
	// These don't change once the agent has started.
	agent    Agent
	rotation *rotation.Rotation
	path     string // the state file
	conns    *reach.Connector

	making     sync.Mutex     // serializes the removals that this node makes
	notAdopted rate.Sometimes // limits a log line that each check would repeat
	splitLog   rate.Sometimes // limits the log line about a split pool

	// mu guards the fields below, and is held while the state is written. If the Rotation's lock is
	// needed too, take that first.
	mu      sync.Mutex
	state   state
	away    bool      // this node may have missed a removal
	checked time.Time // the last check of Watch, by the wall clock
	saved   time.Time
}

// New returns a Remover that knows no members and no removals.
func New(agent Agent, rot *rotation.Rotation) *Remover {
	return &Remover{
		agent:      agent,
		rotation:   rot,
		notAdopted: rate.Sometimes{Interval: time.Minute},
		splitLog:   rate.Sometimes{Interval: 10 * time.Minute},
	}
}

// Load reads the state from the state directory. A node that cannot adopt removals does not call it.
func (r *Remover) Load(h *home.Home) (err error) {
	r.path = h.Path(stateFile)
	r.state, err = loadState(r.path)
	r.away = len(r.state.Known) > 0
	r.checked = time.Now().Round(0)
	return err
}

// Connect sets the connections to other nodes. It is separate from Load because they can only be
// created once the secret is known.
func (r *Remover) Connect(conns *reach.Connector) { r.conns = conns }

// Watch remembers the members, and looks for removals until the agent ends.
func (r *Remover) Watch() {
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
		hasSign := heardOtherKey || nowAlive < alive // there may have been a removal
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

func (r *Remover) countAlive() (n int) {
	for m := range r.conns.Pool.Present() {
		if m.Status == membership.Alive {
			n++
		}
	}
	return n
}

// updateAway records the time of this check, and reports whether this node may have missed a
// removal.
func (r *Remover) updateAway(alone bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.away = len(r.state.Known) > 0 && (alone || r.isAwayLocked())
	r.checked = time.Now().Round(0)
	return r.away
}

func (r *Remover) isAway() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.isAwayLocked()
}

func (r *Remover) isAwayLocked() bool { return r.away || time.Since(r.checked) > sleptAfter }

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

func (r *Remover) saveLocked() {
	r.saved = time.Now()
	if err := home.WriteJSON(r.path, &r.state); err != nil {
		r.conns.Logger.Warn("agent: can't save the members' keys", "err", err)
	}
}

// NoteRotation records that another member has changed the current secret.
func (r *Remover) NoteRotation(from, to *secret.Secret) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.state.noteRotation(from, to, time.Now())
	r.saveLocked()
}

// Withdraws reports whether a removal has replaced a secret of the chain.
func (r *Remover) Withdraws(c secret.Chain) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.state.Grants) > 0 && r.state.withdraws(c)
}

// HasAdopted reports whether this node has adopted a removal.
func (r *Remover) HasAdopted() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.state.Grants) > 0
}

// Newest returns the secret of the last removal. There must be one.
func (r *Remover) Newest() *secret.Secret {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state.Grants[len(r.state.Grants)-1].Secret.Secret
}

// bases returns the secrets on which a removal may be based for this node to accept it.
func (r *Remover) bases() secret.Chain {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state.bases(r.conns.Keys.Chain(), time.Now())
}

// applies reports whether this node can adopt g: it must be valid, not adopted yet, signed with one
// of bases, and give this node the new secret.
func (r *Remover) applies(g *grant, bases secret.Chain) bool {
	if g == nil || !g.valid() {
		return false
	}
	_, isHeir := g.Removal.Heir(r.conns.ID)
	adopted := slices.ContainsFunc(bases, func(e secret.Entry) bool { return g.Removal.Introduces(e.Secret) })
	return isHeir && !adopted && g.Removal.SignedBy(bases)
}

// adopt replaces all of this node's secrets with the secret in g. If it returns an error, nothing
// has changed.
func (r *Remover) adopt(g grant) error {
	install := func() error {
		err := r.store(g)
		if err == nil {
			r.agent.Dismiss(g.Removal.Removed)
		}
		return err
	}

	return r.rotation.Replace(install, func() {
		for _, id := range g.Removal.Removed {
			r.agent.Expel(id)
		}
		r.conns.Logger.Info("agent: hosts were removed, and the secret was replaced",
			logs.Quoted("removed", g.Removal.Removed), logs.Quoted("by", g.Removal.Maker))
	})
}

// store writes a grant to the state, and then gives its secret to the keyring.
func (r *Remover) store(g grant) error {
	r.mu.Lock()
	defer r.mu.Unlock()

	keys := r.conns.Keys
	bases := r.state.bases(keys.Chain(), time.Now())
	switch {
	case !r.applies(&g, bases):
		return errors.New("the removal doesn't replace any of this host's secrets")
	case !keys.Submits():
		g.Secret.Secret = g.Secret.Token()
	case !g.Secret.Full():
		return errors.New("the member has only the worker token of the new secret")
	}

	next := r.state.after(g, slices.Concat(bases, keys.History()))
	if err := home.WriteJSON(r.path, &next); err != nil {
		return fmt.Errorf("can't save the new secret: %w", err)
	}
	r.state = next
	return keys.Reset(secret.Chain{{Secret: g.Secret.Secret}})
}

// unlistRemoved takes the hosts that this node has removed off the member lists, as soon as they count as failed.
func (r *Remover) unlistRemoved() {
	for _, id := range r.removedHere() {
		if m, ok := r.conns.Pool.Member(id); ok && m.Status == membership.Failed {
			_, _ = r.conns.Pool.ForceLeave(id) // the next check tries again
		}
	}
}

// removedHere returns the hosts that this node has removed, except those that were let in again.
func (r *Remover) removedHere() (ids []string) {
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
