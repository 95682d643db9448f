package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/bus"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/doctor"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/hook"
	"github.com/scagent/scagent/agent/internal/content"
	"github.com/scagent/scagent/agent/internal/metrics"
	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/beacon"
	"github.com/scagent/scagent/membership/facts"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/supervisor"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/uptime"
	"github.com/scagent/scagent/tasks/syntax/calendar"
	"github.com/scagent/scagent/tasks/wire"
	"github.com/scagent/scagent/tasks/worker"
)

// homeEvery is how often the agent checks its socket and its state directory. Only tests change it.
var homeEvery = 3 * time.Second

// open opens the parts from the bottom up.
func (a *Agent) open(ctx context.Context) error {
	a.started, a.local.client = time.Now(), client.ForHandler(a.APIHandler()).ByJob()
	for _, open := range []func(context.Context) error{
		a.openHome, a.openAccess, a.listen, a.openPort, a.openStores, a.openWorker, a.openMaster, a.openHub, a.openPool, a.openBeacon, a.openQueue, a.openAPI,
	} {
		if err := open(ctx); err != nil {
			return err
		}
	}
	if a.cfg.Network == port.Machine && a.cfg.Advertise == "" && a.port.Addr().Addr().IsUnspecified() {
		a.wg.Go(func() { a.conns.Follow(a.beacon) })
	}
	if a.cfg.Network == port.Machine && (!a.cfg.Temporary || a.term != nil) {
		a.wg.Go(a.conns.Watch)
	}
	a.hookEnv = func() []string {
		return append(a.local.environ(a.home), "SCAGENT_NODE="+a.name, "SCAGENT_NODE_ID="+a.id.id)
	}
	a.hookSupervisor = supervisor.Config{Root: a.home.Path("hooks"), Mark: hook.Mark, Helper: a.cfg.Network == port.Machine, Logger: a.cfg.Logger}
	return a.setHooks(a.cfg.Hooks, a.cfg.HookTimeout, 0) // last, because hooks can use the API
}

func (a *Agent) openHome(context.Context) (err error) {
	switch {
	case a.term != nil:
		a.home, err = home.Temporary(a.term.TempDir())
	case a.cfg.Temporary:
		a.home, err = home.Temporary("")
	case a.unlisted:
		a.home, err = home.Unlisted(a.cfg.StateDir)
	default:
		a.home, err = home.Claim(home.Options{
			StateDir: a.cfg.StateDir, Group: a.cfg.APIGroup,
			Owner: &home.Owner{Cluster: a.cfg.Cluster, Name: a.cfg.Name}, Distance: distance, Queued: queued,
		})
	}
	if err != nil {
		return err
	}
	if a.term != nil {
		a.id = poolIdentity(a.term)
	} else if a.id, err = loadIdentity(a.home.StateDir); err != nil {
		return err
	}
	a.name = cmp.Or(a.cfg.Name, hostName(a.home.N))
	if a.settings, err = openSettings(a.home, a.cfg.KeepSettings && !a.cfg.Temporary, a.cfg.Data, a.cfg.Logger); err != nil {
		return err
	}
	if yes := a.settings.Available; yes != nil {
		a.health = doctor.NewHealth(*yes)
		if !*yes && a.cfg.has(membership.RoleWorker) {
			a.cfg.Logger.Printf("[WARN] agent: this worker gets no tasks, because it was set unavailable before this start; to change that: scagent available on")
		}
	}
	if a.cfg.History == "" {
		return nil
	}
	first := history.Event{Node: a.id.id, Boot: a.id.boot}
	if a.cfg.has(membership.RoleWorker) {
		first.Slots = a.cfg.Slots
		for _, k := range []tasks.Kind{tasks.Command, tasks.File, tasks.Function, tasks.Git, tasks.JS} {
			if a.cfg.Policy.Allows(k) {
				first.Kinds = append(first.Kinds, k)
			}
		}
	}
	a.history, err = history.Open(a.cfg.History, a.cfg.Logger, first)
	return err
}

// listen opens the ports of Config.HTTP and Config.Metrics before other nodes know of this agent, so that an
// agent whose port is taken never appears in the pool.
func (a *Agent) listen(ctx context.Context) (err error) {
	if a.cfg.HTTP != "" {
		if err := a.local.listen(ctx, a.cfg.HTTP, a.home); err != nil {
			return err
		}
	}
	if a.cfg.Metrics == "" {
		return nil
	}
	l, err := metrics.Listen(ctx, a.cfg.Metrics)
	if err != nil {
		return err
	}
	a.serve(l, metrics.NewServer(metricsHandler(&a.parts, a.Ready)))
	a.cfg.Logger.Printf("[INFO] agent: metrics are served: url=http://%s%s", l.Addr(), metrics.Path)
	return nil
}

// openPort opens the port, and what connects to other nodes.
func (a *Agent) openPort(ctx context.Context) error {
	bind, written, err := port.ParseBind(a.cfg.Bind)
	if err != nil {
		return err
	}
	cfg := port.Config{Bind: bind.String(), Network: a.cfg.Network, Logger: a.cfg.Logger}
	if cfg.Strict = written && a.term == nil; a.cfg.has(membership.RoleTracker) { // others expect it there
		cfg.Strict, cfg.Patience = true, time.Minute
	}
	a.access.ConfigurePort(&cfg)
	if !a.access.Secured() && a.invitations.keys != nil { // invited hosts need TLS
		cfg.OptionalTLS, cfg.TLS = a.settings.awaitsGuests, a.invitations.keys.Server(port.SortHTTP.ALPN())
	}
	if a.port, err = port.Open(ctx, cfg); err != nil {
		return err
	}
	rc := reach.ConnectorConfig{
		Context: a.ctx, ID: a.id.id, Port: a.port, Access: a.access, Iface: a.cfg.Iface, Logger: a.cfg.Logger,
		Relays:  !a.cfg.NoRelay && !(a.cfg.Temporary && a.cfg.Network == port.Machine), // such an agent does not run for long
		Rotated: a.rotation.announced.Send,
		Heard:   func(from string, msg []byte) { a.bus.Hear(from, msg) },
		Call: func(node string, t port.Token) bool {
			l := a.hub.Get(node)
			return l != nil && l.SendCall(t) == nil
		},
		Link: func(ctx context.Context, node string) error {
			_, err := a.hub.Connect(ctx, node)
			return err
		},
	}
	if a.cfg.Advertise != "" {
		rc.Advertise, _ = a.cfg.advertise(a.port.Addr()) // New has checked it
	}
	if a.cfg.Network == port.Machine {
		rc.Nearby = cmp.Or(a.access.LAN, port.NewNeighbours(a.cfg.Iface))
	}
	a.conns = reach.NewConnector(rc)
	a.copies.home, a.copies.conns, a.copies.pki = a.home, a.conns, a.cfg.PKI != nil
	a.copies.self = doctor.Process{ID: a.id.id, Boot: a.id.boot, Name: a.name}
	a.rotation.pki, a.rotation.conns, a.rotation.recheck = a.cfg.PKI, a.conns, func() { a.hub.Recheck() }
	a.rotation.disconnect = a.closeRejected
	a.removals.conns = a.conns
	a.removals.expel = a.expel
	return nil
}

// openStores opens the files and the journal of tasks.
func (a *Agent) openStores(context.Context) (err error) {
	a.contents = &content.Store{Node: a.id.id, Client: a.conns.Client, Bulk: a.conns.Bulk, Request: a.conns.Request, Sender: a.conns.Sender, Logger: a.cfg.Logger}
	if a.term != nil {
		a.contents.Blobs = a.term.Blobs()
		a.clock, err = uptime.Open(a.term)
	}
	if err := cmp.Or(err, a.contents.Open(a.home.StateDir, a.cfg.CacheBytes)); err != nil || a.cfg.Temporary {
		return err
	}
	jc := journal.DefaultConfig()
	// Each node id has its own journal, because Config.PKI can give the agent another id.
	jc.Dir, jc.Node, jc.Logger = filepath.Join(a.home.Path("journal"), a.id.id), a.id.id, a.cfg.Logger
	a.parts.Journal = jc.Dir
	if a.journal, err = journal.Open(jc); err != nil {
		return err
	}
	a.clock, err = uptime.Open(a.journal)
	return err
}

func (a *Agent) openWorker(context.Context) (err error) {
	if !a.cfg.has(membership.RoleWorker) {
		a.wg.Go(func() { process.ReapOrphans(a.ctx) }) // else the supervisor does
		return nil
	}
	if a.runners, err = openRunners(&a.cfg, a.home, a.runAs, a.access.Secured(), a.functions); err != nil {
		return err
	}
	a.wg.Go(a.runners.clear)
	a.document.Kinds, a.health.Fitness = a.runners.kinds(), a.runners.work
	wc := worker.DefaultConfig()
	wc.Name, wc.Slots, wc.Lease, wc.Logger, wc.Slog = a.name, a.cfg.Slots, a.cfg.Lease, a.cfg.Logger, a.cfg.Slog
	wc.Runners, wc.User = a.runners.byKind, nameOf(a.runAs)
	wc.Check, wc.CheckDir, wc.MaxRun = a.cfg.Policy.Check, a.cfg.Policy.CheckDir, a.cfg.Policy.Limits.Wall()
	if a.cfg.Policy.HideGPUs {
		wc.Env = map[string]string{facts.CUDADevices: "", facts.ROCmDevices: ""}
	}
	wc.MaxGrace = a.cfg.Policy.Limits.Grace()
	if a.journal != nil {
		wc.Journal, wc.Clock = a.journal, a.clock
	}
	wc.History, wc.Received = a.history, a.received
	wc.Open, wc.Keep, wc.Store, wc.Release = a.contents.Fetch, a.contents.Keep, a.contents.KeepValue, a.contents.Release
	wc.Sync, wc.Hold = a.contents.Sync, a.contents.Hold
	wc.Busy, wc.Unable, wc.Running = a.health.NoteBusy, a.health.NoteUnable, workdir.Running
	a.worker, err = worker.New(wc)
	return err
}

// openMaster creates the master. An agent without the role has one too, which gets no tasks.
func (a *Agent) openMaster(context.Context) (err error) {
	a.queue.health = a.health
	mc := master.DefaultConfig()
	mc.Node, mc.Links, mc.Lease, mc.Logger = a.id.id, links(func(ctx context.Context, node string) (*wire.Link, error) { return a.hub.Connect(ctx, node) }), a.cfg.Lease, a.cfg.Logger
	mc.Announce = func(run tasks.ID, nodes []string) bool { return a.conns.Announce(run, nodes) }
	mc.History, mc.HoldNew, mc.Jobs = a.history, true, otherJobs{a}
	mc.TravelTime = otherJobs{a}.travelTime
	mc.Contents = masterContents{Store: a.contents, term: a.term}
	mc.Name = a.cfg.Name
	mc.Failed = func(node string) bool {
		m, ok := a.pool.Member(node)
		return ok && m.Status == membership.Failed
	}
	mc.Clock, mc.RetainBytes = a.clock, cmp.Or(a.cfg.RetainBytes, math.MaxInt64)
	mc.Changed = func(r tasks.Result) {
		st := api.BriefOf(&r)
		a.feed.Append(api.Event{Event: api.EventTask, Task: &st})
		if r.State.Final() && a.feed.Wants(api.EventComplete) {
			a.feed.Append(api.Event{Event: api.EventComplete, Task: &st})
		}
	}
	if a.journal != nil && a.cfg.has(membership.RoleMaster) {
		mc.Journal, mc.Retain, mc.MaxRetained = a.journal, a.cfg.Retain, a.cfg.RetainTasks
	}
	if a.term == nil { // the schedules of keepers come from other hosts
		mc.RestoreZone = calendar.RestoreZone
	}
	if a.term != nil {
		mc.Journal, mc.Retain, mc.MaxRetained = a.term, a.cfg.Retain, a.cfg.RetainTasks
	} else {
		a.contents.Blobs.SetRoom(func(n int64) bool { return a.master.MakeRoom(n) })
	}
	if a.master, err = master.New(mc); err != nil {
		return err
	}
	a.master.SetRetain(mc.Retain, mc.MaxRetained, retainBytes(a.cfg.RetainBytes, a.master, a.home))
	a.owners = &api.Owners{
		Self: a.id.id, Master: a.master, Members: a.Members, Transport: a.conns.Submitters.Transport, WhilePresent: a.conns.WhilePresent, Sender: a.conns.Sender,
		MayAsk: a.access.CheckSubmit, Pool: api.Peers{Transport: a.conns.Keepers},
		TravelTime: a.conns.TravelTime,
	}
	if a.access.Secured() && a.access.Submits() && a.cfg.PKI == nil && a.term == nil {
		a.keeperMemory = a.openKeeperMemory()
		a.keeper, a.owners.Keeping = a.newKeeper(), a
		a.owners.RemembersKeepers = a.keeperMemory.hasKeepers
	}
	if a.journal == nil {
		return nil
	}
	why := ""
	switch a.checkMaster() {
	case ErrWorkerToken:
		why = "the agent has a worker token, or a certificate that says the same; start it with the whole secret, or with another certificate"
	case ErrNotMaster:
		why = "the agent does not have the role master; start it with -role " + strings.Join(append(words[string](a.cfg.Roles), string(membership.RoleMaster)), ",")
	}
	a.findIdle(a.home, a.id.id, a.journal, why, a.cfg.Logger)
	return nil
}

// openHub creates the hub, which has the links to other nodes.
func (a *Agent) openHub(context.Context) (err error) {
	hc := wire.Config{Listener: a.port.Links(), Lease: a.cfg.Lease, Logger: a.cfg.Logger}
	hc.Self = wire.Hello{Node: a.id.id, Boot: a.id.boot, Cluster: a.cfg.Cluster, Name: a.name}
	hc.Check = func(c net.Conn, peer wire.Hello) (wire.Rights, error) {
		rights, err := a.access.LinkRights(c, peer.Node)
		if err != nil {
			return 0, err
		}
		m, _ := a.pool.Member(peer.Node)
		return rights, cmp.Or(a.copies.checkPeer(c, peer), a.fence.check(peer, &m))
	}
	hc.Dial = func(ctx context.Context, node string) (net.Conn, error) {
		return a.conns.Dial(ctx, port.SortLink, node)
	}
	hc.Called = func(node string, token [16]byte) { a.conns.Called(node, token) }
	// Without a master there is nothing to submit, and a worker token does not allow a master's frames.
	if a.cfg.has(membership.RoleMaster) {
		hc.Master, hc.Events = a.master, a.master
	}
	if a.worker != nil {
		hc.Worker, hc.Load = a.worker, a.worker.Load
	}
	a.hub, err = wire.NewHub(hc)
	return err
}

// links is the hub as the master uses it. It is needed because the hub is created after the master.
type links func(ctx context.Context, node string) (*wire.Link, error)

func (l links) Connect(ctx context.Context, node string) (*wire.Link, error) { return l(ctx, node) }

// openPool joins the pool, and creates what needs the member list: the bus and the connections to
// relays.
func (a *Agent) openPool(ctx context.Context) error {
	addrs, err := a.conns.FirstEndpoints()
	if err != nil {
		return err
	}
	host := facts.Collect(ctx)
	resources := newHostResources(&a.cfg, host, a.home.StateDir, a.worker)
	resources.describe(&a.document.Document)
	a.document.Data = a.cfg.Data
	if a.settings.Data != nil {
		a.document.Data = a.settings.Data
	}
	if a.cfg.has(membership.RoleWorker) {
		if a.cfg.Policy.Allows(tasks.Function) {
			a.document.Functions = a.functions.Names()
		}
		if a.cfg.Policy.Allows(tasks.Function) && a.cfg.Policy.Allows(tasks.File) && runtime.GOOS == "linux" {
			a.document.Ships = tasks.Platform
		}
		a.document.Interpreters = facts.Interpreters()
	}
	pc := a.cfg.poolConfig()
	pc.Seeds = invite.Seeds(pc.Seeds, a.cfg.SecretFile)
	pc.ID, pc.Boot, pc.Name = a.id.id, a.id.boot, a.name
	pc.Document, pc.Traits = a.document.Document, membership.KnowsKeepers|membership.KnowsRemovals
	if a.cfg.Temporary {
		pc.Traits |= membership.Transient
	}
	if a.term != nil {
		pc.Traits |= membership.Replicated
	}
	pc.Available, _ = a.health.Wanted()
	pc.Listener, pc.Packets, pc.Advertise, pc.Endpoints = a.port.Gossip(), a.port.Packets(), addrs[0], addrs
	pc.Dial = func(ctx context.Context, node, addr string) (net.Conn, error) {
		c, err := a.conns.DialAt(ctx, port.SortGossip, node, addr)
		if err == nil && node == "" && a.access.Secured() {
			at, _ := netip.ParseAddrPort(addr)
			if peer, err := a.access.Keys.PeerOf(c); err == nil && at.IsValid() {
				a.pool.Answered(peer.Node, at)
			}
		}
		return c, err
	}
	pc.DialNode = func(ctx context.Context, node string) (net.Conn, error) {
		return a.conns.Dial(ctx, port.SortGossip, node)
	}
	pc.HTTP, pc.Relays = a.conns.Client.Transport, a.conns
	a.access.ConfigurePool(&pc)
	if a.conns.Nearby != nil {
		pc.Rank = a.conns.Rank
	}
	pc.Hosts = func(ctx context.Context, url string) ([]string, error) {
		if err := a.access.CheckSeeds([]string{url}); err != nil { // the URL may come from Join
			return nil, err
		}
		return a.conns.AskTracker(ctx, url)
	}
	if !a.cfg.Temporary {
		pc.PeersFile, pc.WriteFile = a.home.Path("peers.json"), home.WriteFile
	}
	pc.OnEvent, pc.OnMessage = a.onEvent, a.conns.Handle
	if err := pc.Validate(); a.settings.Data != nil && errors.Is(err, membership.ErrDocumentTooLarge) {
		a.cfg.Logger.Printf("[WARN] agent: the data of earlier starts is ignored: err=%q", fmt.Sprint(err))
		pc.Document.Data = a.cfg.Data
	}
	if a.pool, err = membership.New(pc); err != nil {
		return err
	}
	a.conns.Pool, a.directory.Pool, a.document.pool = a.pool, a.pool, a.pool
	a.events.open(bus.Peer{ID: a.id.id, Name: a.name, Boot: a.id.boot}, a.conns)
	a.health.Pool, a.health.Worker, a.health.Logger = a.pool, a.worker, a.cfg.Logger
	if err := a.pool.Start(ctx); err != nil {
		return err
	}
	a.bus.Start()
	if a.keeperMemory != nil {
		a.wg.Go(func() { a.keeperMemory.watch(a.ctx) })
	}
	if a.worker != nil {
		a.wg.Go(func() { a.health.WatchBusy(a.ctx) })
		a.wg.Go(func() { resources.watch(a.conns, &a.document) })
	}
	if a.worker != nil && a.cfg.Network == port.Machine { // a test network has no machine
		a.wg.Go(func() { a.health.WatchFitness(a.ctx, a.conns.Beat, a.contents.Blobs.Shrink) })
		a.wg.Go(func() { a.health.WatchLoad(a.ctx, a.conns.Beat, host) })
	}
	a.serve(a.port.HTTP(), a.publicServer())
	if a.rotation.removals != nil {
		a.wg.Go(a.removals.watch)
	}
	if a.access.Secured() {
		a.wg.Go(a.rotation.watch)
	} else {
		a.wg.Go(a.secure)
	}
	return nil
}

// openBeacon announces the node on the LAN.
func (a *Agent) openBeacon(ctx context.Context) (err error) {
	if !a.cfg.Multicast {
		return nil
	}
	bc := beacon.Config{
		Cluster: a.cfg.Cluster, Node: a.id.id, Boot: a.id.boot, Name: a.name, Addr: a.pool.Self().AddrPort, Network: a.cfg.BeaconNetwork, Logger: a.cfg.Logger,
		Known: func(node string) bool {
			m, ok := a.pool.Member(node)
			return ok && m.Status.Present()
		},
		OnStranger: a.conns.JoinStranger,
		Services:   a.directory.Services,
		Members:    a.conns.Present,
	}
	if a.access.Secured() {
		bc.Keys = a.access.Keys.BeaconKeys
	}
	if a.conns.Nearby != nil {
		bc.Prefer = a.conns.Nearby.IsLink
	}
	switch {
	case a.cfg.Iface != "":
		bc.Interfaces = []string{a.cfg.Iface}
	case bc.Addr.Addr().IsLoopback() && (a.cfg.Advertise != "" || !a.port.Addr().Addr().IsUnspecified()): // no other host can connect
		bc.Interfaces = loopbacks()
	}
	if a.beacon, err = beacon.New(bc); err != nil {
		return err
	}
	a.directory.Beacon = a.beacon
	return a.beacon.Start(ctx)
}

// loopbacks returns the names of the loopback interfaces.
func loopbacks() (names []string) {
	all, _ := net.Interfaces() // after an error all interfaces are used
	for _, i := range all {
		if i.Flags&net.FlagLoopback != 0 {
			names = append(names, i.Name)
		}
	}
	return names
}
