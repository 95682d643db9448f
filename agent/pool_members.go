package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/doctor"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/store/release"
)

// Members returns a copy of the member list, sorted by name; nil before Start. In a pool of more than eight members
// it first asks the workers for Busy and Load, at most once a second, and waits a round trip for the answers.
//
// The list includes members that have recently left or failed, see Member.Status. To follow the present members, use
// WatchMembers.
func (a *Agent) Members() []membership.Member {
	a.awaitFigures(a.ctx)
	return a.KnownMembers()
}

// KnownMembers is like Members, but sends nothing and does not wait. In a pool of more than eight members, Busy and Load
// may therefore be about as many seconds old as the pool has members.
func (a *Agent) KnownMembers() []membership.Member {
	if a.running() != nil {
		return nil
	}
	return a.pool.Members()
}

// membersInterval is how often AwaitMembers counts.
const membersInterval = 50 * time.Millisecond

// AwaitMembers waits until the pool has at least n members with known documents, this node
// included. It returns the error of ctx if that ends first.
func (a *Agent) AwaitMembers(ctx context.Context, n int) error {
	for {
		if err := a.running(); err != nil {
			return err
		}

		known := 0
		for m := range a.pool.Present() {
			if m.DocumentKnown {
				known++
			}
		}
		if known >= n {
			return nil
		}

		if !wake.Wait(ctx, time.After(membersInterval)) {
			return fmt.Errorf("the pool still has fewer than %d members: %w", n, context.Cause(ctx))
		}
	}
}

// Self returns this node as other members see it, or the zero Member before Start.
func (a *Agent) Self() membership.Member {
	if a.running() != nil {
		return membership.Member{}
	}
	return a.pool.Self()
}

// onEvent delivers an event of the pool to the master, the bus, the event feed and the program.
func (a *Agent) onEvent(e membership.Event) {
	if !e.Member.Self && e.Member.Status.Present() {
		a.metMember.Store(true)
	}

	m := &e.Member
	_, listed := a.pool.Member(m.ID) // not after ForceLeave
	switch {
	case m.Status.Present() && m.Has(membership.RoleWorker):
		a.master.Update(workerOf(m))
	case !m.Status.Present() && a.hostRemovals().WasRemoved(m.ID):
		a.master.Expel(m.ID)
	case m.Status == membership.Left && listed:
		a.master.Depart(m.ID)
	default:
		a.master.Remove(m.ID)
	}

	if !m.Status.Present() {
		a.conns.Forget(m.ID)
	}
	if m.Traits.Has(membership.Replicated) { // it may have moved to another host
		a.conns.Forget(m.ID)
		a.conns.CloseIdle()
	}

	if a.keeperMemory != nil {
		a.keeperMemory.notice(m)
	}
	if what, ok := changeOf(m); ok {
		a.history.Add(what)
	}
	if !m.Self && m.Status.Present() && e.Type != membership.MemberUpdate {
		a.bus.Greet(m.ID)
	}

	am := a.directory.Member(m)
	a.feed.Append(api.Event{Event: string(e.Type), Member: &am})
	if a.cfg.OnEvent != nil {
		a.guard("OnEvent", string(e.Type), func() { a.cfg.OnEvent(e) })
	}
}

// changeOf returns the new state of a member for the history. ok is false for changes that it does not have.
func changeOf(m *membership.Member) (e history.Event, ok bool) {
	e = history.Event{Name: history.MemberUp, Peer: m.ID}
	if !m.Status.Present() {
		e.Name = history.MemberDown
		e.What = history.MemberFailed
	}
	if m.Status == membership.Left {
		e.What = history.MemberLeft
	}
	return e, !m.Self && m.Status != membership.Suspect && m.Status != membership.External
}

// workerOf returns what the master needs to know of a member.
func workerOf(m *membership.Member) tasks.Worker {
	return tasks.Worker{
		ID:           m.ID,
		Boot:         m.Boot,
		Name:         m.Name,
		Slots:        m.Slots,
		Busy:         m.Busy,
		Available:    m.Available,
		Reason:       m.Reason,
		Others:       m.Load.Others,
		Data:         m.Document.Data,
		Facts:        server.FactsOf(m),
		Known:        m.DocumentKnown,
		Functions:    m.Document.Functions,
		Interpreters: m.Document.Interpreters,
		Pythons:      m.Document.Pythons,
		Resources:    m.Document.Resources,
		Ships:        m.Document.Ships,
		Setups:       m.Document.Setups,
		Images:       m.Document.Images,
		NoImages:     m.Document.NoImages,
		OnlyImages:   m.Document.OnlyImages,
		Checkpoints:  m.Document.Checkpoints,
		Release:      m.Document.Release,
		Roles:        words[string](m.Roles),
		Kinds:        words[tasks.Kind](m.Document.Kinds),
	}
}

// words converts a list of strings to another type of strings. The result is never nil.
func words[To, From ~string](list []From) []To {
	out := make([]To, len(list))
	for i, s := range list {
		out[i] = To(s)
	}
	return out
}

// APIMembers returns the member list as the API shows it. After the members come nodes with a copied
// identity, and hosts that speak only sc-discovery. The busy slots and the load are those of KnownMembers.
func (a *Agent) APIMembers() []api.Member {
	return slices.Concat(a.directory.Members(), a.copies.members(&a.directory), a.invitations.Uninvited(), a.directory.Externals())
}

// Deprecated: use client.Client.ForceLeave, see APIHandler.
func (a *Agent) ForceLeave(node string) (api.Member, error) {
	if err := a.running(); err != nil {
		return api.Member{}, err
	}

	m, err := a.pool.ForceLeave(node)
	if a.keeperMemory != nil && errors.Is(err, membership.ErrUnknownMember) { // this host may only remember the member pool
		if pool, ok := a.keeperMemory.forget(node); ok {
			return pool, nil
		}
	}
	if err != nil {
		return api.Member{}, err
	}

	if a.keeperMemory != nil {
		a.keeperMemory.forget(m.ID)
	}
	return a.directory.Member(&m), nil
}

// Diagnose finds out why nodes do not see each other or get no work. It connects to the
// nodes at the addresses, which have the forms of Config.Join, to some members, and to
// nodes that announce themselves. Without other members it also connects to the addresses
// of Config.Join. An invalid address is an error.
func (a *Agent) Diagnose(ctx context.Context, addrs []string) (api.Diagnosis, error) {
	if err := a.running(); err != nil {
		return api.Diagnosis{Findings: []api.Finding{}, Checked: []string{}}, err
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(a.ctx, cancel)
	defer stop()

	d := doctor.Doctor{
		Here: doctor.Here{
			Port:      a.port.Addr().Port(),
			Cluster:   a.cfg.Cluster,
			Version:   a.cfg.Version,
			Bound:     a.hasFixedAddress(),
			Multicast: a.beacon != nil,
		},
		Started: a.started,
		Health:  a.health,
		Pool:    a.pool,
		Beacon:  a.beacon,
		Asker:   a.conns.Asker(""),
		PKI:     a.cfg.PKI,
		Keepers: a.Keepers,
		Storage: a.service.Storage,
		Join:    a.cfg.Join,
		Iface:   a.cfg.Iface,
		Machine: a.cfg.onRealNetwork(),
		Far: func() error {
			_, alone, _ := a.conns.Endpoints()
			return alone
		},
	}
	d.StaleSecretFile = a.rotation.StaleFile()
	if a.removals.HasRemoved() {
		d.RemovedAt = a.removals.RemovedAt
	}
	if a.removals.HasAdopted() {
		d.FindSplit = a.removals.FindSplit
	}

	out, err := d.Diagnose(ctx, addrs)
	if err == nil && a.cfg.onRealNetwork() {
		a.diagnoseMounts(&out)
		a.diagnoseMemoryLimit(&out)
	}
	if a.ctx.Err() != nil {
		err = ErrClosed
	}
	return out, err
}

// Join joins the pool through some addresses of its members, and returns how many of them answered.
// It tries each address once; see Config.Join for addresses that are retried until they answer.
func (a *Agent) Join(ctx context.Context, addrs ...string) (int, error) {
	if err := a.running(); err != nil {
		return 0, err
	}

	answered, err := a.pool.Join(ctx, addrs...)
	if err == nil {
		a.pool.SettleSeeds()
	}
	return answered, err
}

// JoinError says why no address of Config.Join has answered, and what to do. The agent keeps trying, and works
// meanwhile with the members that it has. Start does not wait for the first try, so ask again after a few seconds.
func (a *Agent) JoinError() error {
	if a.running() != nil {
		return nil
	}

	for _, f := range a.pool.SeedFailures() {
		isOfInvitation := slices.Contains(invite.Seeds(nil, a.cfg.SecretFile), f.Seed) && !slices.Contains(a.cfg.Join, f.Seed)
		if isOfInvitation { // the inviting host may be gone for good
			continue
		}

		var rejected *membership.NotAllowedError
		if errors.As(f.Err, &rejected) {
			return fmt.Errorf("can't join %s: %w", f.Seed, rejected)
		}

		cause, _, _ := strings.Cut(f.Err.Error(), "\n") // a name may have many addresses
		return fmt.Errorf("can't join %s (still trying): %s; hint: find the cause with: scagent doctor %s", f.Seed, cause, tasks.QuoteWord(f.Seed))
	}
	return nil
}

// hasWorkerWithout reports whether a present worker is too old for a feature.
func (a *Agent) hasWorkerWithout(f *release.Feature) bool {
	return slices.ContainsFunc(a.pool.Members(), func(m membership.Member) bool {
		return m.Status.Present() && m.Has(membership.RoleWorker) && !jobs.ReleaseOf(&m).Has(f)
	})
}
