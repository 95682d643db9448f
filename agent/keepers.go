package agent

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/backup"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/internal/keeper"
	"github.com/scagent/scagent/agent/internal/state"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/wire"
)

// endPatience is how long Keep waits, after ending the keepers, for this agent to learn that they
// are gone.
const endPatience = 10 * time.Second

// newKeeper returns the part of the agent that sends requests to the keepers, and that can become a
// keeper itself.
func (a *Agent) newKeeper() *keeper.Keeper {
	return keeper.New(keeper.Config{
		Dir:           a.home.Path(backup.ReplicaDir),
		Self:          keeper.Host{Node: a.id.ID, Name: a.name},
		Logger:        a.cfg.Logger,
		Transport:     a.conns.Keepers,
		RaftTransport: a.conns.Raft,
		Sender:        a.conns.Proven,
		WhilePresent:  a.conns.WhilePresent,
		FreeBytes:     journal.FreeBytes,
		Caches:        a.budget,
		TravelTime:    a.conns.TravelTime,
		Alive:         a.isAlive,
		Announce:      func(keeps bool) { a.pool.SetTrait(membership.Keeper, keeps) },
		Announced:     a.knownKeepers,
		Remembered:    a.keeperMemory.hosts,
		Forget:        a.forgetKeepers,
		Candidates:    a.keeperCandidates,
		Cluster:       a.cfg.Cluster,
		Lead:          a.runPool,
		Release:       release.Current,
		OwnRetention:  a.chosenRetention,
	})
}

// retention returns the limits for keeping ended jobs, from the last SetRetain or else from the
// configuration.
func (a *Agent) retention() keeper.Retention {
	if r := a.changedRetention.Load(); r != nil {
		return *r
	}
	return keeper.Retention{Age: a.cfg.Retain, Tasks: a.cfg.RetainTasks, Bytes: a.cfg.RetainBytes}
}

// chosenRetention returns the retention limits that the user has chosen. A limit that has its
// default value is returned as 0.
func (a *Agent) chosenRetention() keeper.Retention {
	r := a.retention()
	if r.Age == defaultRetain {
		r.Age = 0
	}
	if r.Tasks == defaultRetainTasks {
		r.Tasks = 0
	}
	return r
}

// isAlive reports whether a node is a member that is not suspected to have failed.
func (a *Agent) isAlive(node string) bool {
	m, ok := a.pool.Member(node)
	return ok && m.Status == membership.Alive
}

// knownKeepers returns the members that say that they are keepers. While none of them is present, it adds the
// keepers that this host remembers.
func (a *Agent) knownKeepers() (hosts []keeper.Host) {
	members := a.pool.Members()
	if _, kept := jobs.PoolOf(members); kept {
		hosts = announcedKeepers(members)
	}

	if slices.ContainsFunc(members, isPresentForKeepers) {
		return hosts
	}
	return withHosts(hosts, a.keeperMemory.hosts())
}

// keeperCandidates returns the other live members, which may have been keepers.
func (a *Agent) keeperCandidates() (hosts []keeper.Host) {
	for _, m := range a.pool.Others() {
		mayKeep := !m.Traits.Has(membership.Replicated)
		if mayKeep && m.Status == membership.Alive {
			hosts = append(hosts, keeper.Host{Node: m.ID, Name: m.Name})
		}
	}
	return hosts
}

// forgetKeepers forgets a set of keepers that has ended. pool and boot are the node ID and the last
// boot ID of their pool member.
func (a *Agent) forgetKeepers(pool, boot string) {
	m, listed := a.pool.Member(pool)
	if listed && membership.OlderBoot(boot, m.Boot) { // the keepers have since been restored from a backup
		return
	}

	// If this host was cut off, it missed the pool member's leave, and still lists it as failed.
	if listed && m.Status == membership.Failed {
		_, _ = a.pool.ForceLeave(pool) // an error means that it has returned or gone meanwhile
	}
	a.keeperMemory.forget(pool)
}

// Keepers reports the state of the pool's keepers, the always-on hosts that store its detached
// jobs. It contacts them, which takes a few seconds if one doesn't answer. The list is empty if the
// agent isn't running.
func (a *Agent) Keepers(ctx context.Context) api.Keepers {
	if a.running() != nil || a.keeper == nil {
		return api.Keepers{Keepers: []api.Keeper{}}
	}
	return a.keeper.Report(ctx)
}

// Keep changes the pool's keepers, as `scagent keep` does. Depending on r, it appoints hosts as
// keepers, ends the use of keepers, or lets this host continue alone after the majority was lost.
//
// It returns when the keepers have stored the request. New keepers copy the jobs afterwards, and
// Keepers shows their progress. Keep returns an error if the pool has no secret, or uses
// Config.PKI.
func (a *Agent) Keep(ctx context.Context, r api.KeepRequest) error {
	if err := a.running(); err != nil {
		return err
	}
	if err := a.access.CheckSubmit(); err != nil {
		return err
	}

	if err := a.keep(ctx, r); err != nil {
		return &api.Error{Code: api.CodeCannotKeep, Message: phrase.Clean(err.Error()), Status: http.StatusConflict}
	}
	return nil
}

func (a *Agent) keep(ctx context.Context, r api.KeepRequest) (err error) {
	own := a.retention()
	s := keeper.Settings{Retain: own.Age, RetainTasks: own.Tasks, RetainBytes: own.Bytes}
	switch {
	case !a.access.Secured():
		return errors.New("keepers need a pool with a secret; note: without one, any host could change their jobs; hint: to secure the pool, see: scagent help secret")
	case a.cfg.PKI != nil:
		return errors.New("keepers can't be used in a pool with its own certificate authority; note: they run an extra member, which would have no certificate; hint: use only a secret")
	case r.Recover:
		return a.keeper.Recover(ctx)
	case !r.None:
		if s.Wanted, err = keeperHosts(a.pool.Members(), r.Hosts); err != nil {
			return err
		}
	}

	setsBefore := len(jobs.PoolsOf(a.pool.Members()))
	if err := a.keeper.Set(ctx, s); err != nil || !r.None {
		return err
	}

	wake.Until(ctx, membersInterval, endPatience, func() bool { return a.keepersHaveEnded(setsBefore) })
	return nil
}

// keepersHaveEnded reports whether this agent has learnt that one set of keepers has ended, given
// that it knew of setsBefore sets. From then on, new jobs are stored locally or go to another set.
func (a *Agent) keepersHaveEnded(setsBefore int) bool {
	members := a.pool.Members()
	if sets := len(jobs.PoolsOf(members)); sets > 0 {
		return sets < setsBefore && !slices.ContainsFunc(members, func(m membership.Member) bool {
			return m.Self && m.Traits.Has(membership.Keeper)
		})
	}

	_, kept := jobs.PoolOf(members)
	return !kept && !a.keeperMemory.hasKeepers()
}

// keeperHosts resolves names or IDs to the hosts that are to become keepers. It returns an error if
// a name is unknown, ambiguous or repeated, or if the pool can't have keepers.
func keeperHosts(members []membership.Member, names []string) (hosts []keeper.Host, err error) {
	if err := keeper.CheckCount(len(names)); err != nil {
		return nil, err
	}

	for _, m := range members {
		switch {
		case !m.Status.Present() || m.Traits.Has(membership.Replicated):
		case m.Name == keeper.Name:
			return nil, fmt.Errorf("the host at %s is named %s, which is reserved for the keepers; hint: restart its agent with another -name", m.AddrPort.Addr(), keeper.Name)
		}
	}

	for _, name := range names {
		found := slices.DeleteFunc(slices.Clone(members), func(m membership.Member) bool {
			named := m.ID == name || m.Name == name
			canKeep := m.Status.Present() || m.Traits.Has(membership.Keeper)
			return !named || !canKeep || m.Traits.Has(membership.Replicated)
		})

		if len(found) > 1 { // a reinstalled host, or two hosts with the same name
			found = slices.DeleteFunc(found, func(m membership.Member) bool { return m.Status != membership.Alive })
		}
		switch {
		case len(found) == 0:
			return nil, fmt.Errorf("no host in the pool is named %q; hint: list the hosts with: scagent members", name)
		case len(found) > 1:
			return nil, fmt.Errorf("several hosts are named %q; hint: use an ID instead, such as %s", name, found[0].ID)
		case slices.ContainsFunc(hosts, func(h keeper.Host) bool { return h.Node == found[0].ID }):
			return nil, fmt.Errorf("%s is listed twice; hint: choose one host or three different hosts", name)
		}
		if err := checkRelease(&found[0]); err != nil {
			return nil, err
		}
		hosts = append(hosts, keeper.Host{Node: found[0].ID, Name: found[0].Name})
	}
	return hosts, nil
}

// runPool runs the keepers' pool member, the extra agent that acts as master for their jobs, for as
// long as this host is their leader.
func (a *Agent) runPool(ctx context.Context, t *keeper.Term) error {
	p, err := New(a.poolAgentConfig(t.Settings()))
	if err != nil {
		return err
	}
	p.term = t
	p.host = a

	if err := p.Start(ctx); err != nil {
		return err
	}

	t.Started(p.master)
	a.parts.PoolMaster.Store(p.master)
	defer a.parts.PoolMaster.Store(nil)

	removeSurplus := a.budget.AddSurplus(p.master.Delivered())
	defer removeSurplus()

	a.logger.Info("agent: this host now runs the keepers' member pool", "addr", p.port.Addr())

	<-ctx.Done()
	if t.Ended() {
		bye, cancel := context.WithTimeout(context.Background(), stopTimeout)
		defer cancel()
		p.Leave(bye) // members that miss the announcement list it as failed
	}
	return p.Close()
}

// yieldToNewerKeeper aborts the start of the keepers' pool member if another keeper runs a release
// that can read more of the stored records.
func (a *Agent) yieldToNewerKeeper(ctx context.Context) error {
	if a.term == nil {
		return nil
	}
	return a.term.YieldUnlessReadable(ctx, a.master)
}

// poolAgentConfig returns the configuration of the keepers' pool member.
func (a *Agent) poolAgentConfig(s keeper.Settings) Config {
	c := a.guestConfig()
	c.Name = keeper.Name
	c.Retain = s.Retain
	c.RetainTasks = s.RetainTasks
	c.RetainBytes = s.RetainBytes

	// The pool member listens on this agent's port plus one.
	own := a.port.Addr()
	c.Bind = netip.AddrPortFrom(own.Addr(), own.Port()+1).String()
	if at, _ := a.cfg.advertise(own); a.cfg.Advertise != "" { // New has checked it
		c.Advertise = at.Addr().String()
		if at.Port() != own.Port() { // a router maps different port numbers to this host
			c.Advertise = netip.AddrPortFrom(at.Addr(), at.Port()+1).String()
		}
	}

	return c
}

// poolIdentity returns the identity of the keepers' pool member.
func poolIdentity(t *keeper.Term) state.Identity {
	return state.Identity{Key: ed25519.NewKeyFromSeed(t.Key()), ID: t.Node(), Boot: t.Boot()}
}

// fence rejects connections from an outdated instance of the keepers' pool member. Otherwise, a
// leader that was paused and has since been replaced could still cancel and recall attempts.
type fence struct {
	mu    sync.Mutex
	boots map[string]string // the newest boot ID seen, by node ID
}

// check returns an error if peer is a pool member that has since been started again. m is the
// peer's entry in the member list, or the zero Member if it has none.
func (f *fence) check(peer wire.Hello, m *membership.Member) error {
	isOrdinaryMember := m.ID != "" && !m.Traits.Has(membership.Replicated)
	if peer.Name != keeper.Name || isOrdinaryMember {
		return nil
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	if membership.OlderBoot(peer.Boot, m.Boot) || membership.OlderBoot(peer.Boot, f.boots[peer.Node]) {
		return errors.New("another keeper is now the leader")
	}

	if f.boots == nil {
		f.boots = map[string]string{}
	}
	f.boots[peer.Node] = peer.Boot
	return nil
}
