package agent

import (
	"cmp"
	"context"
	"io"
	"iter"
	"math"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/backup"
	"github.com/scagent/scagent/agent/internal/content"
	"github.com/scagent/scagent/agent/internal/host"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/internal/replicas"
	"github.com/scagent/scagent/agent/internal/state"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/facts"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/lazyfs"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/uptime"
	"github.com/scagent/scagent/tasks/syntax/calendar"
	"github.com/scagent/scagent/tasks/wire"
	"github.com/scagent/scagent/tasks/worker"
)

// openContents opens the store for the tasks' files.
func (a *Agent) openContents(context.Context) (err error) {
	a.contents = &content.Store{
		Node:    a.id.ID,
		Client:  a.conns.Client,
		Bulk:    a.conns.Bulk,
		Trusted: a.conns.Keepers,
		Request: a.conns.Request,
		Sender:  a.conns.Sender,
		Member:  func(node string) (membership.Member, bool) { return a.pool.Member(node) },
		Logger:  a.logger,

		Fallbacks:    fallback.New(a.logger),
		WhilePresent: a.conns.WhilePresent,
	}

	// The pool member stores its files and its clock on the keepers.
	if a.term != nil {
		a.contents.Blobs = a.term.Blobs()
		if a.clock, err = uptime.Open(a.term); err != nil {
			return err
		}
	}

	if a.term == nil {
		a.budget = budget.New(budget.Config{Dir: a.home.StateDir, Bytes: a.cfg.CacheBytes, Watch: a.cfg.onRealNetwork()})
	}

	makeRoom := func(n int64) bool { return a.master != nil && a.master.MakeRoom(n) }
	return a.contents.Open(a.home.StateDir, blob.Config{Budget: a.budget, ExpectsSync: !a.cfg.Temporary, MakeRoom: makeRoom})
}

// openJournal opens the journal of tasks, and its clock.
func (a *Agent) openJournal(context.Context) (err error) {
	if a.cfg.Temporary {
		return nil
	}

	os.RemoveAll(a.home.Path(backup.TempDir)) // left by a crash; after an error, the next start tries again

	// Each node id has its own journal, because Config.PKI can give the agent another id.
	cfg := journal.DefaultConfig()
	cfg.Dir = filepath.Join(a.home.Path("journal"), a.id.ID)
	cfg.SubmissionKind = master.SubmissionKind
	cfg.Node = a.id.ID
	cfg.Logger = a.cfg.Logger

	a.parts.Journal = cfg.Dir
	if a.journal, err = journal.Open(cfg); err != nil {
		return err
	}

	a.clock, err = uptime.Open(a.journal)
	return err
}

// openWorker creates the runners and the worker, if the agent has that role.
func (a *Agent) openWorker(ctx context.Context) (err error) {
	if !a.cfg.has(membership.RoleWorker) {
		return nil
	}

	a.runners, err = host.OpenRunners(a.hostConfig(), a.access.Secured(), a.functions)
	if err != nil {
		return err
	}
	a.runners.Interpreters.KeepValuesIn(a.contents.InProcess)

	a.document.Setups = true
	a.document.Checkpoints = true
	a.document.Kinds = words[string](a.runners.Kinds())
	a.health.Fitness = a.runners.Work
	a.openMounts()
	a.gpus = host.FindGPUs(ctx, a.hostConfig())

	if a.worker, err = worker.New(a.workerConfig()); err != nil {
		return err
	}
	a.restoreRejections()
	return nil
}

func (a *Agent) hostConfig() *host.Config {
	return &host.Config{
		Home:      a.home,
		Temporary: a.cfg.Temporary,
		Network:   a.cfg.Network,
		Private:   a.privatePaths(),
		User:      a.runAs,
		Policy:    &a.cfg.Policy,
		Guest:     a.cfg.Guest,
		TaskEnv:   a.cfg.TaskEnv,
		PoolEnv:   a.poolEnv(),
		Grace:     a.cfg.Grace,
		Resources: a.cfg.Resources,
		Logger:    a.logger,
		Budget:    a.budget,
		Fallbacks: a.contents.Fallbacks,

		Submitters: a.contents,
		Follow: func(ctx context.Context, tree string) (io.ReadCloser, error) {
			return a.contents.Blobs.Follow(ctx, tree)
		},
		OpenSnapshot: func(master, listing string) lazyfs.Source { return a.contents.OpenSnapshot(master, listing) },
	}
}

func (a *Agent) workerConfig() worker.Config {
	cfg := worker.DefaultConfig()
	cfg.Node = a.id.ID
	cfg.Name = a.name
	cfg.Slots = a.cfg.Slots
	cfg.Lease = a.cfg.Lease
	cfg.FixedLease = a.cfg.hasFixedLease()
	cfg.Logger = a.cfg.Logger
	cfg.Slog = a.cfg.Slog
	cfg.Runners = a.runners.ByKind
	cfg.Idle = a.runners.Interpreters
	cfg.User = nameOf(a.runAs)
	cfg.NoMemoryLimit = a.runners.NoMemoryLimit

	// The policy of this host.
	cfg.CheckMaster = a.checkReleaseOf
	cfg.Check = a.mounts.Check
	cfg.CheckDir = a.cfg.Policy.CheckDir
	cfg.MaxRun = a.cfg.Policy.Limits.Wall()
	cfg.MaxGrace = a.cfg.Policy.Limits.Grace()
	cfg.NoExec = a.cfg.Policy.CheckExec() != nil
	cfg.Env = a.gpus.EnvWithoutGPUs(a.cfg.Policy.HideGPUs)
	cfg.GPUEnv = a.gpus.EnvOf
	cfg.GPUCards = a.gpus.Cards()
	cfg.SharesSignals = facts.InSlurm()

	// The records of attempts.
	if a.journal != nil {
		cfg.Journal = a.journal
		cfg.Clock = a.clock
	}
	cfg.KeepDetached = max(cfg.KeepDetached, a.cfg.Retain)
	cfg.Reconnect = a.reconnect
	cfg.History = a.history
	cfg.Received = a.received

	// The inputs and outputs of tasks.
	cfg.Open = a.contents.Fetch
	cfg.Cache = a.contents.Cache()
	cfg.IsPinned = a.contents.Blobs.Cache.IsPinned
	cfg.Budget = a.budget
	if a.cfg.onRealNetwork() {
		cfg.Descriptors = host.Descriptors{}
	}
	cfg.SpoolDir = a.home.Path("spools")
	cfg.FreeBytes = cfg.Cache.FreeBytes
	cfg.Keep = a.contents.Keep
	cfg.KeepTemp = a.contents.KeepTemp
	cfg.Leftovers = a.contents.Blobs.Failures
	cfg.ProtectLeftovers = cmp.Or(a.cfg.Retain, defaultRetain)
	cfg.GatherTemp = a.contents.GatherTemp
	cfg.Label = a.contents.Blobs.Cache.SetLabel
	cfg.Relate = a.contents.Blobs.Cache.Relate
	cfg.Versions = a.contents.Blobs.Cache
	cfg.Holdings = a.contents.Blobs.Cache
	cfg.Evict = a.contents.EvictValues
	cfg.Store = a.contents.KeepValue
	cfg.Release = a.contents.Release
	cfg.Sync = a.contents.Sync
	cfg.Hold = a.contents.Hold
	cfg.Checkpoints = a.contents

	// The health of the worker.
	cfg.Busy = a.health.NoteBusy
	cfg.Unable = a.health.NoteUnable
	cfg.Running = workdir.Running
	return cfg
}

// reconnect opens a connection to a master that has attempts on this worker, if that master is in
// the pool.
func (a *Agent) reconnect(ctx context.Context, node string) {
	if a.running() != nil {
		return
	}

	member, listed := a.pool.Member(node)
	switch {
	case listed && member.Status.Present():
		_, _ = a.hub.Connect(ctx, node) // the worker tries again
	case a.hostRemovals().WasRemoved(node): // a task was offered during the removal, or this agent was killed during it
		a.worker.Expel(node)
	}
}

// openMaster creates the master. An agent without the master role gets one too, but submits no
// tasks to it.
func (a *Agent) openMaster(context.Context) (err error) {
	a.queue.health = a.health
	a.copies.wasMoved = !a.cfg.Temporary && a.copies.moved()

	mc := a.masterConfig()
	if a.master, err = master.New(mc); err != nil {
		return err
	}

	if a.term == nil {
		a.budget.AddSurplus(a.master.Delivered())
	}
	a.master.SetRetain(mc.Retain, mc.MaxRetained, retainBytes(a.cfg.RetainBytes, a.master, a.home))
	return nil
}

func (a *Agent) masterConfig() master.Config {
	mc := master.DefaultConfig()
	mc.Node = a.id.ID
	mc.Name = a.cfg.Name
	mc.FixedLease = a.cfg.hasFixedLease()
	mc.Lease = a.cfg.Lease
	mc.Logger = a.cfg.Logger
	mc.History = a.history
	mc.Now = wallClock(&a.cfg)
	mc.DeferNew = true
	mc.MayBeCopy = a.copies.wasMoved
	mc.Jobs = otherJobs{a}
	if a.term == nil {
		mc.ClaimRun = a.claimRun
		mc.ScheduleChanged = a.scheduleNews.Send
	}
	mc.TempFiles = tempFiles{a}
	mc.Contents = masterContents{Store: a.contents, projectVersions: a.contents.Blobs.Cache, term: a.term}
	mc.Hints = &a.contents.Hints
	mc.HasBeenRead = func(offer string) bool { return a.contents.Streams.ProgressOf(offer).ReadBytes > 0 }
	mc.FetchVersion = a.contents.FetchVersion
	mc.Changed = a.publishTask

	// Other nodes. The hub and the pool open after the master.
	mc.Links = links(func(ctx context.Context, node string) (*wire.Link, error) { return a.hub.Connect(ctx, node) })
	mc.Announce = func(run tasks.ID, node string) { a.conns.Announce(run, node) }
	mc.Neighbours = a.neighbours.recent
	mc.AskMounts = a.askMounts
	mc.AskProjectPath = a.askProjectPath
	mc.Offline = port.WatchOffline(a.cfg.Network, a.port.Addr().Addr())
	mc.TravelTime = otherJobs{a}.travelTime
	mc.WasRemoved = func(node string) bool { return a.hostRemovals().WasRemoved(node) }
	mc.Failed = func(node string) bool {
		m, ok := a.pool.Member(node)
		return ok && m.Status == membership.Failed
	}

	if a.host != nil {
		mc.Host = a.host.id.ID
	}

	// The stored tasks.
	mc.Clock = a.clock
	mc.RetainBytes = cmp.Or(a.cfg.RetainBytes, math.MaxInt64)
	switch {
	case a.term != nil:
		mc.Journal = a.term
	case a.journal != nil && a.cfg.has(membership.RoleMaster):
		mc.Journal = a.journal
	}
	if mc.Journal != nil {
		mc.Retain = a.cfg.Retain
		mc.MaxRetained = a.cfg.RetainTasks
	}
	if a.term == nil { // the schedules of keepers come from other hosts
		mc.RestoreZone = calendar.RestoreZone
	}
	return mc
}

// links lets the master open connections through the hub. The indirection is needed because the hub
// is created after the master.
type links func(ctx context.Context, node string) (*wire.Link, error)

func (l links) Connect(ctx context.Context, node string) (*wire.Link, error) { return l(ctx, node) }

// publishTask adds the change of a task to the feed of events.
func (a *Agent) publishTask(r tasks.Result) {
	status := api.BriefOf(&r)
	a.feed.Append(api.Event{Event: api.EventTask, Task: &status})

	if r.State.Final() && a.feed.Wants(api.EventComplete) {
		a.feed.Append(api.Event{Event: api.EventComplete, Task: &status})
	}
}

// openOwners creates a.owners, which handles requests about jobs that other nodes store. It also
// creates the keeper, if this node can be one.
func (a *Agent) openOwners(context.Context) error {
	a.owners = &server.Owners{
		ResolveImage: a.cfg.ResolveImage,
		Self:         a.id.ID,
		Master:       a.master,
		Members:      a.KnownMembers,
		Present:      func() iter.Seq[*membership.Member] { return a.pool.Present() },
		Transport:    a.conns.Submitters.Transport,
		WhilePresent: a.conns.WhilePresent,
		Sender:       a.conns.Sender,
		MayAsk:       a.access.CheckSubmit,
		Pool:         jobs.Peers{Transport: a.conns.Keepers, Header: http.Header{server.AskerHeader: {a.id.ID}}},
		TravelTime:   a.conns.TravelTime,
		Removed:      a.hostRemovals().RemovedOwner,
		WaitHere:     a.waitHere,
		Replicas:     a.replicaStores,
		Blobs:        a.contents.Blobs,
	}
	a.claims = &replicas.Claims{Node: a.id.ID, Ask: a.askReplica}
	if a.term != nil {
		a.owners.Spread = a.term.Sync
	}

	hasWholeSecret := a.access.Secured() && a.access.Submits() && a.cfg.PKI == nil
	if !hasWholeSecret || a.term != nil {
		return nil
	}

	a.keeperMemory = a.openKeeperMemory()
	a.keeper = a.newKeeper()
	a.owners.Keeping = a
	a.owners.RemembersKeepers = a.keeperMemory.hasKeepers
	a.owners.AwaitSearch = (&poolSearch{a: a}).await
	return nil
}

// findIdleQueues finds the queued tasks in the state directory that this agent does not run.
func (a *Agent) findIdleQueues(context.Context) error {
	if a.journal == nil {
		return nil
	}

	// why stays empty if the agent runs its own queue.
	why := ""
	switch a.checkMaster() {
	case ErrWorkerToken:
		why = "the agent has only a worker token or a worker certificate; hint: restart it with the full secret or another certificate"
	case ErrNotMaster:
		roles := append(words[string](a.cfg.Roles), string(membership.RoleMaster))
		why = "the agent doesn't have the master role; hint: restart it with -role " + strings.Join(roles, ",")
	}

	a.idle = state.FindIdleQueues(a.home, a.id.ID, a.journal, why, a.logger)
	return nil
}

// openHub creates the hub, which manages the links, the connections between masters and workers.
func (a *Agent) openHub(context.Context) (err error) {
	cfg := wire.Config{
		Self:     wire.Hello{Node: a.id.ID, Boot: a.id.Boot, Cluster: a.cfg.Cluster, Name: a.name},
		Listener: a.port.Links(),
		Lease:    a.cfg.Lease,
		Logger:   a.cfg.Logger,
		Check:    a.checkLink,
		Needed:   a.needsLink,
		Dial: func(ctx context.Context, node string) (net.Conn, error) {
			return a.conns.Dial(ctx, port.SortLink, node)
		},
		Called:    func(node string, token [16]byte) { a.conns.Called(node, token) },
		Opened:    func(node string) { a.conns.LinkOpened(node) },
		UntilBeat: func(d time.Duration) time.Duration { return a.pool.UntilBeat(d) }, // the pool opens later
	}

	// Attach the master only with the master role. Without it there is nothing to submit, and a
	// node with a worker token may not send a master's frames.
	if a.cfg.has(membership.RoleMaster) {
		cfg.Master = a.master
		cfg.Events = a.master
	}
	if a.worker != nil {
		cfg.Worker = a.worker
		cfg.Load = a.worker.Load
	}

	a.hub, err = wire.NewHub(cfg)
	return err
}

// startTasks starts the background work of the parts that store, run and submit tasks.
func (a *Agent) startTasks(context.Context) error {
	a.contents.Start()
	a.master.Start()

	if a.worker == nil {
		a.wg.Go(func() { process.ReapOrphans(a.ctx) }) // in a worker the supervisor does this
		return nil
	}

	a.worker.Start()
	a.wg.Go(a.runners.ClearCaches)
	return nil
}

// needsLink reports whether the link to a node has open tasks, or would be hard to open again.
func (a *Agent) needsLink(node string) bool {
	isClosed := func(m membership.Member) bool { return m.Closed || m.Relayed }
	peer, _ := a.pool.Member(node)
	if isClosed(peer) || isClosed(a.pool.Self()) {
		return true
	}

	return a.master.Uses(node) || a.worker != nil && a.worker.Serves(node)
}

// checkLink returns the rights of the node at the other end of a new link, or the reason to reject it.
func (a *Agent) checkLink(c net.Conn, peer wire.Hello) (wire.Rights, error) {
	rights, err := a.access.LinkRights(c, peer.Node)
	if err != nil {
		return 0, err
	}

	member, _ := a.pool.Member(peer.Node)
	if err := a.copies.checkPeer(c, peer); err != nil {
		return rights, err
	}
	return rights, a.fence.check(peer, &member)
}
