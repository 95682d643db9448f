package agent

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"runtime"

	"github.com/scagent/scagent/agent/bus"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/internal/host"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/beacon"
	"github.com/scagent/scagent/membership/facts"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/release"
)

// openPool creates the member list, and passes it to the parts that need it.
func (a *Agent) openPool(ctx context.Context) error {
	addrs, err := a.conns.FirstEndpoints()
	if err != nil {
		return err
	}

	a.facts = facts.Collect(ctx)
	a.resources = host.NewResources(a.hostConfig(), a.facts, a.worker, a.gpus)
	a.resources.Describe(&a.document.Document)
	a.completeDocument()

	if a.pool, err = membership.New(a.membershipConfig(addrs)); err != nil {
		return err
	}

	// These parts receive events as soon as the pool starts.
	a.conns.Pool = a.pool
	a.directory.Pool = a.pool
	a.document.pool = a.pool
	a.figures.pool = a.pool
	a.events.open(bus.Peer{ID: a.id.ID, Name: a.name, Boot: a.id.Boot}, a.conns)
	a.health.Pool = a.pool
	a.health.Worker = a.worker
	a.health.Logger = a.logger
	return nil
}

// startPool joins the pool, and starts the parts that need the member list.
func (a *Agent) startPool(ctx context.Context) error {
	if err := a.pool.Start(ctx); err != nil {
		return err
	}
	a.bus.Start()
	a.wg.Go(func() { a.figures.keepCurrent(a.ctx, a.conns.Beat, a.master.NeedForFigures) })

	if a.keeperMemory != nil {
		a.wg.Go(func() { a.keeperMemory.watch(a.ctx) })
	}
	if a.worker != nil {
		a.watchWorker()
	}
	a.serve(a.port.HTTP(), a.publicServer())
	a.watchSecret()
	return nil
}

// completeDocument adds the user's data and the worker's capabilities to the first document that
// this node announces to the pool.
func (a *Agent) completeDocument() {
	a.document.Release = uint8(release.Current)
	a.document.Program = a.announcedProgram()
	a.document.Data = a.cfg.Data
	if a.settings.Data != nil {
		a.document.Data = a.settings.Data
	}

	if !a.cfg.has(membership.RoleWorker) {
		return
	}

	if a.cfg.Policy.Allows(tasks.Function) {
		a.document.Functions = a.functions.Names()
		if a.cfg.Policy.Allows(tasks.File) && runtime.GOOS == "linux" && !a.requiresImages() {
			a.document.Ships = tasks.Platform
		}
	}
	a.document.Interpreters = facts.Interpreters()
	if a.cfg.Policy.Allows(tasks.Python) {
		a.document.Pythons = facts.Pythons()
	}
}

// membershipConfig returns the configuration of the pool. addrs are the endpoints of this node, the preferred one first.
func (a *Agent) membershipConfig(addrs []netip.AddrPort) membership.Config {
	cfg := a.cfg.poolConfig()
	cfg.Seeds = invite.Seeds(cfg.Seeds, a.cfg.SecretFile)

	// This node as other members see it.
	cfg.ID = a.id.ID
	cfg.Boot = a.id.Boot
	cfg.Name = a.name
	cfg.Document = a.document.Document
	cfg.Traits = a.traits()
	cfg.Available, _ = a.health.Wanted()
	cfg.Advertise = addrs[0]
	cfg.Endpoints = addrs

	// The network.
	cfg.Listener = a.port.Gossip()
	cfg.Packets = a.port.Packets()
	cfg.Dial = a.dialGossip
	cfg.DialNode = func(ctx context.Context, node string) (net.Conn, error) {
		return a.conns.Dial(ctx, port.SortGossip, node)
	}
	cfg.HTTP = a.conns.Client.Transport
	cfg.Relays = a.conns
	a.access.ConfigurePool(&cfg)
	if a.conns.Nearby != nil {
		cfg.Rank = a.conns.Rank
	}

	// The sources of addresses to join.
	cfg.Hosts = a.askTracker
	if !a.cfg.Temporary {
		cfg.PeersFile = a.home.Path("peers.json")
		cfg.WriteFile = home.WriteFile
	}

	cfg.OnEvent = a.onEvent
	cfg.OnMessage = a.conns.Handle

	// Stored data must not prevent the start.
	err := cfg.Validate()
	if a.settings.Data != nil && errors.Is(err, membership.ErrDocumentTooLarge) {
		a.logger.Warn("agent: ignoring the data saved by an earlier start", "err", err)
		cfg.Document.Data = a.cfg.Data
	}
	return cfg
}

// traits returns the traits that this node announces.
func (a *Agent) traits() membership.Traits {
	traits := membership.KnowsKeepers | membership.KnowsRemovals
	if a.cfg.Temporary {
		traits |= membership.Transient
	}
	if a.term != nil {
		traits |= membership.Replicated
	}
	return traits
}

// dialGossip opens a gossip connection to addr. If node is empty and the pool has a secret, it
// tells the membership layer which node answered the handshake.
func (a *Agent) dialGossip(ctx context.Context, node, addr string) (net.Conn, error) {
	c, err := a.conns.DialAt(ctx, port.SortGossip, node, addr)
	if errors.Is(err, secret.ErrStranger) {
		return nil, membership.ErrOtherSecret
	}
	if err != nil || node != "" || !a.access.Secured() {
		return c, err
	}

	at, _ := netip.ParseAddrPort(addr)
	peer, err := a.access.Keys.PeerOf(c)
	if err == nil && at.IsValid() {
		a.pool.Answered(peer.Node, at)
	}
	return c, nil
}

// askTracker returns the addresses that a tracker lists.
func (a *Agent) askTracker(ctx context.Context, url string) ([]string, error) {
	if err := a.access.CheckSeeds([]string{url}); err != nil { // the URL may come from Join
		return nil, err
	}
	return a.conns.AskTracker(ctx, url)
}

// watchWorker keeps the pool informed about the worker and its host.
func (a *Agent) watchWorker() {
	a.wg.Go(func() { a.health.WatchBusy(a.ctx) })
	a.wg.Go(a.watchResources)
	a.wg.Go(a.watchGPUs)

	if a.cfg.Guest {
		a.watchAsGuest()
	}

	if a.cfg.onRealNetwork() { // a test network has no machine
		a.wg.Go(func() { a.health.WatchFitness(a.ctx, a.conns.Beat, a.contents.Blobs.Disk.Shrink) })
		a.wg.Go(func() { a.health.WatchLoad(a.ctx, a.conns.Beat, a.facts) })
		a.wg.Go(a.watchImages)
	}
}

// watchSecret starts watching for removed hosts and changes of the secret.
func (a *Agent) watchSecret() {
	if a.rotation.Removals != nil {
		a.wg.Go(a.removals.Watch)
	}

	if a.access.Secured() {
		a.wg.Go(a.rotation.Watch)
	}
}

// openBeacon creates the beacon, which finds other agents by multicast, if Config.Multicast is set.
func (a *Agent) openBeacon(context.Context) (err error) {
	if !a.cfg.Multicast {
		return nil
	}

	if a.beacon, err = beacon.New(a.beaconConfig()); err != nil {
		return err
	}
	a.directory.Beacon = a.beacon
	return nil
}

// startBeacon announces the node on the LAN.
func (a *Agent) startBeacon(ctx context.Context) error {
	if a.beacon == nil {
		return nil
	}
	if err := a.beacon.Start(ctx); err != nil {
		return err
	}

	if a.invitations.IsAble() {
		a.wg.Go(func() { a.invitations.Announce(a.beacon) })
	}
	return nil
}

func (a *Agent) beaconConfig() beacon.Config {
	cfg := beacon.Config{
		Cluster: a.cfg.Cluster,
		Node:    a.id.ID,
		Boot:    a.id.Boot,
		Name:    a.name,
		Addr:    a.pool.Self().AddrPort,
		Network: a.cfg.BeaconNetwork,
		Logger:  a.cfg.Logger,
		Known: func(node string) bool {
			m, ok := a.pool.Member(node)
			return ok && m.Status.Present()
		},
		Left: func(node, boot string) bool {
			m, ok := a.pool.Member(node)
			return ok && m.Boot == boot && m.Status == membership.Left
		},
		OnStranger: a.conns.JoinStranger,
		OnRejected: a.neighbours.changed.Send,
		Services:   a.directory.Services,
		Members:    a.conns.Present,
	}
	if a.access.Secured() {
		cfg.Keys = a.access.Keys.BeaconKeys
	}
	if a.conns.Nearby != nil {
		cfg.Prefer = a.conns.Nearby.IsLink
	}

	switch {
	case a.cfg.Iface != "":
		cfg.Interfaces = []string{a.cfg.Iface}
	case cfg.Addr.Addr().IsLoopback() && a.hasFixedAddress(): // no other host can connect
		cfg.Interfaces = loopbacks()
	}
	return cfg
}

// loopbacks returns the names of the loopback interfaces.
func loopbacks() (names []string) {
	all, _ := net.Interfaces() // on an error the result is empty, which selects all interfaces
	for _, i := range all {
		if i.Flags&net.FlagLoopback != 0 {
			names = append(names, i.Name)
		}
	}
	return names
}
