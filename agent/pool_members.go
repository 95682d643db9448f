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
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/observe/history"
)

// Members returns a copy of the member list, sorted by name, or nil if the agent isn't running. The
// list includes members that have recently left or failed, so check Member.Status. To keep track of
// the current members, use WatchMembers.
//
// In a pool of more than eight members, Members first asks the workers for their Busy and Load
// values, which takes a network round trip. It does so at most about once a second.
func (a *Agent) Members() []membership.Member {
	a.awaitFigures(a.ctx)
	return a.KnownMembers()
}

// KnownMembers is like Members, but sends nothing and does not wait. In a pool of more than eight
// members, Busy and Load may therefore be out of date, by about one second for each member of the
// pool.
func (a *Agent) KnownMembers() []membership.Member {
	if a.running() != nil {
		return nil
	}
	return a.pool.Members()
}

// membersInterval is how often AwaitMembers checks the member list.
const membersInterval = 50 * time.Millisecond

// AwaitMembers waits until the pool has at least n members, including this node. A member counts
// once its data and functions are known (see membership.Member.DocumentKnown). If ctx ends first,
// the error wraps its cause.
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

// Self returns this node as other members see it, or the zero Member if the agent isn't running.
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
		a.noteSharedSecret(&e.Member)
		a.neighbours.noteMember()
		a.warnIfTooOld(&e.Member)
	}

	m := &e.Member
	_, listed := a.pool.Member(m.ID) // false after ForceLeave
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
	if m.Traits.Has(membership.Replicated) { // the keepers' pool member may have moved to another host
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

// changeOf returns the history event for the new state of m. ok is false for changes that the
// history doesn't record.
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

// workerOf converts a member to the master's view of a worker.
func workerOf(m *membership.Member) dispatch.Worker {
	return dispatch.Worker{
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
		Addresses:    m.IPAddresses(),
		Release:      int(m.Document.Release),
		TooOld:       checkRelease(m) != nil,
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

// APIMembers is for scagent's own use; programs use Members. It returns the members in the API's
// format, followed by nodes with a copied identity, and hosts that speak only the sc-discovery
// protocol. Like KnownMembers, it doesn't refresh the busy slots and the load.
func (a *Agent) APIMembers() []api.Member {
	return slices.Concat(a.directory.Members(), a.copies.members(&a.directory), a.directory.Externals())
}

// ForceLeave serves POST /v1/force-leave. It removes a failed member from the member lists of all
// nodes, and returns its last state.
func (b backend) ForceLeave(node string) (api.Member, error) {
	if err := b.running(); err != nil {
		return api.Member{}, err
	}

	m, err := b.pool.ForceLeave(node)
	if b.keeperMemory != nil && errors.Is(err, membership.ErrUnknownMember) { // the keepers' pool member may be remembered but not listed
		if pool, ok := b.keeperMemory.forget(node); ok {
			return pool, nil
		}
	}
	if err != nil {
		return api.Member{}, err
	}

	if b.keeperMemory != nil {
		b.keeperMemory.forget(m.ID)
	}
	return b.directory.Member(&m), nil
}

// Diagnose looks for reasons why nodes don't see each other or get no work, as `scagent doctor`
// does. It tests connections to addrs, to some members, and to nodes that announce themselves. If
// the agent has no other members, it also tests the addresses in Config.Join.
//
// addrs have the same forms as Config.Join, and an invalid one is an error.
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
	d.Here.HasOtherHosts = a.hasOtherHosts()
	d.Here.Secured = a.access.Secured()
	d.Here.Pairing = a.pairing()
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
	}
	if err == nil {
		out.Remarks = append(out.Remarks, a.resources.Remarks()...)
	}
	if a.ctx.Err() != nil {
		err = ErrClosed
	}
	return out, err
}

// Join joins the pool through the members at addrs, and returns how many of them answered. It tries
// each address only once. To keep trying until an address answers, use Config.Join or SetJoin.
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

// JoinError returns an error if no address in Config.Join has answered, which says why and what to
// do. It returns nil otherwise. The agent keeps trying, and meanwhile works with the members that
// it has. Start doesn't wait for the first try, so call JoinError a few seconds after it.
func (a *Agent) JoinError() error {
	if a.running() != nil {
		return nil
	}

	for _, f := range a.pool.SeedFailures() {
		isOfInvitation := slices.Contains(invite.Seeds(nil, a.cfg.SecretFile), f.Seed) && !slices.Contains(a.cfg.Join, f.Seed)
		if isOfInvitation { // the inviting host may be gone for good
			continue
		}

		if errors.Is(f.Err, membership.ErrOtherSecret) && !a.rotation.IsReplaceable() { // no code works on this host
			return fmt.Errorf("can't join %s: %w; hint: if that host was rebuilt, stop its agent, and copy the pool's secret file to it"+
				"; hint: to move this host to that pool instead, stop the agent, move %s away, and run: scagent join -code CODE -join %s",
				f.Seed, membership.ErrOtherSecret, a.cfg.SecretFile, tasks.QuoteWord(f.Seed))
		}
		if rejected, ok := errors.AsType[*membership.NotAllowedError](f.Err); ok {
			return fmt.Errorf("can't join %s: %w", f.Seed, rejected)
		}

		cause, _, _ := strings.Cut(f.Err.Error(), "\n") // a name may have many addresses
		return fmt.Errorf("can't join %s (still trying): %s; hint: find the cause with: scagent doctor %s", f.Seed, cause, tasks.QuoteWord(f.Seed))
	}
	return nil
}
