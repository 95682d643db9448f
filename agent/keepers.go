package agent

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/backup"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/internal/keeper"
	"github.com/scagent/scagent/agent/internal/state"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/wire"
)

// endPatience is how long Keep waits until this agent has learnt of the end of the keepers.
const endPatience = 10 * time.Second

// newKeeper returns the part of the agent that can be a keeper, and asks the keepers.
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
		ReleaseOf:     a.releaseOf,
		OwnRetention:  a.chosenRetention,
	})
}

// retention returns the limits of the configuration, or of the last SetRetain.
func (a *Agent) retention() keeper.Retention {
	if r := a.changedRetention.Load(); r != nil {
		return *r
	}
	return keeper.Retention{Age: a.cfg.Retain, Tasks: a.cfg.RetainTasks, Bytes: a.cfg.RetainBytes}
}

// chosenRetention is retention with 0 for each default.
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

// releaseOf returns the release of a member, or release.Any for another node.
func (a *Agent) releaseOf(node string) release.Number {
	m, ok := a.pool.Member(node)
	if !ok {
		return release.Any
	}
	return jobs.ReleaseOf(&m)
}

// knownKeepers returns the members that say that they are keepers. While none of them is present, it adds the
// keepers that this host remembers.
func (a *Agent) knownKeepers() (hosts []keeper.Host) {
	members := a.pool.Members()
	if _, kept := server.PoolOf(members); kept {
		hosts = announcedKeepers(members)
	}

	if slices.ContainsFunc(members, isPresentForKeepers) {
		return hosts
	}
	return withHosts(hosts, a.keeperMemory.hosts())
}

// keeperCandidates returns the other members that are alive, and may have been keepers.
func (a *Agent) keeperCandidates() (hosts []keeper.Host) {
	for _, m := range a.pool.Others() {
		mayKeep := jobs.ReleaseOf(m).Has(release.Keepers) && !m.Traits.Has(membership.Replicated)
		if mayKeep && m.Status == membership.Alive {
			hosts = append(hosts, keeper.Host{Node: m.ID, Name: m.Name})
		}
	}
	return hosts
}

// forgetKeepers drops keepers that have ended, by the id and the last boot of their member pool.
func (a *Agent) forgetKeepers(pool, boot string) {
	m, listed := a.pool.Member(pool)
	if listed && membership.OlderBoot(boot, m.Boot) { // they were restored from a backup since
		return
	}

	// A host that was cut off has not seen that member leave.
	if listed && m.Status == membership.Failed {
		_, _ = a.pool.ForceLeave(pool) // an error means that it has returned or gone meanwhile
	}
	a.keeperMemory.forget(pool)
}

// Keepers describes the hosts that keep the detached jobs of the pool. It asks them, which takes some seconds if one
// does not answer.
func (a *Agent) Keepers(ctx context.Context) api.Keepers {
	if a.running() != nil || a.keeper == nil {
		return api.Keepers{Keepers: []api.Keeper{}}
	}
	return a.keeper.Report(ctx)
}

// Keep names the keepers, ends them, or lets this host go on alone. It returns when the keepers have the request on
// disk. New keepers then get their copies, see Keepers.
func (a *Agent) Keep(ctx context.Context, r api.KeepRequest) error {
	if err := a.running(); err != nil {
		return err
	}
	if err := a.access.CheckSubmit(); err != nil {
		return err
	}

	if err := a.keep(ctx, r); err != nil {
		return &api.Error{Code: api.CodeCannotKeep, Message: tasks.Clean(err.Error()), Status: http.StatusConflict}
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

	setsBefore := len(server.PoolsOf(a.pool.Members()))
	if err := a.keeper.Set(ctx, s); err != nil || !r.None {
		return err
	}

	wake.Until(ctx, membersInterval, endPatience, func() bool { return a.keepersHaveEnded(setsBefore) })
	return nil
}

// keepersHaveEnded reports whether this agent has learnt that one of some sets of keepers has ended. The next job then
// stays here, or goes to another set.
func (a *Agent) keepersHaveEnded(setsBefore int) bool {
	members := a.pool.Members()
	if sets := len(server.PoolsOf(members)); sets > 0 {
		return sets < setsBefore && !slices.ContainsFunc(members, func(m membership.Member) bool {
			return m.Self && m.Traits.Has(membership.Keeper)
		})
	}

	_, kept := server.PoolOf(members)
	return !kept && !a.keeperMemory.hasKeepers()
}

// keeperHosts returns the members with some names or ids, if the pool may have them as keepers.
func keeperHosts(members []membership.Member, names []string) (hosts []keeper.Host, err error) {
	if err := keeper.CheckCount(len(names)); err != nil {
		return nil, err
	}

	var old []string
	for _, m := range members {
		switch {
		case !m.Status.Present() || m.Traits.Has(membership.Replicated):
		case m.Name == keeper.Name:
			return nil, fmt.Errorf("the host at %s is named %s, which is reserved for the keepers; hint: restart its agent with another -name", m.AddrPort.Addr(), keeper.Name)
		case !jobs.ReleaseOf(&m).Has(release.Keepers):
			old = append(old, m.Name)
		}
	}
	if len(old) > 0 {
		return nil, fmt.Errorf("keepers need a newer scagent on some hosts; hint: upgrade %s", strings.Join(old, ", "))
	}

	for _, name := range names {
		found := slices.DeleteFunc(slices.Clone(members), func(m membership.Member) bool {
			named := m.ID == name || m.Name == name
			canKeep := m.Status.Present() || m.Traits.Has(membership.Keeper)
			return !named || !canKeep || m.Traits.Has(membership.Replicated)
		})

		if len(found) > 1 { // a host that was installed again, or two with one name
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
		hosts = append(hosts, keeper.Host{Node: found[0].ID, Name: found[0].Name})
	}
	return hosts, nil
}

// runPool runs the member pool while this host leads the keepers.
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

// yieldToNewerKeeper ends the start of the member pool if another keeper can read more of its records.
func (a *Agent) yieldToNewerKeeper(ctx context.Context) error {
	if a.term == nil {
		return nil
	}
	return a.term.YieldUnlessReadable(ctx, a.master)
}

// poolAgentConfig returns the configuration of the member pool. It has the port after that of this agent.
func (a *Agent) poolAgentConfig(s keeper.Settings) Config {
	c := a.guestConfig()
	c.Name = keeper.Name
	c.Retain = s.Retain
	c.RetainTasks = s.RetainTasks
	c.RetainBytes = s.RetainBytes

	// It listens on the port after that of its host.
	own := a.port.Addr()
	c.Bind = netip.AddrPortFrom(own.Addr(), own.Port()+1).String()
	if at, _ := a.cfg.advertise(own); a.cfg.Advertise != "" { // New has checked it
		c.Advertise = at.Addr().String()
		if at.Port() != own.Port() { // a router forwards other numbers
			c.Advertise = netip.AddrPortFrom(at.Addr(), at.Port()+1).String()
		}
	}

	return c
}

// poolIdentity returns the identity of the member pool.
func poolIdentity(t *keeper.Term) state.Identity {
	return state.Identity{Key: ed25519.NewKeyFromSeed(t.Key()), ID: t.Node(), Boot: t.Boot()}
}

// fence rejects links of a member pool that a later one has replaced. A leader that was paused could otherwise still
// cancel and recall attempts.
type fence struct {
	mu    sync.Mutex
	boots map[string]string // the newest, by node
}

// check returns an error if a newer boot of the peer is known. m is the peer as a member, if it is one.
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
