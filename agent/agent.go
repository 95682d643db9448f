package agent

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/doctor"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/internal/admission"
	"github.com/scagent/scagent/agent/internal/bench"
	"github.com/scagent/scagent/agent/internal/host"
	"github.com/scagent/scagent/agent/internal/keeper"
	"github.com/scagent/scagent/agent/internal/metrics"
	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/agent/internal/removal"
	"github.com/scagent/scagent/agent/internal/rotation"
	"github.com/scagent/scagent/agent/internal/state"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/beacon"
	"github.com/scagent/scagent/membership/facts"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/runner/function"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/uptime"
	"github.com/scagent/scagent/tasks/wire"
	"github.com/scagent/scagent/tasks/worker"
)

// Agent is a node of the pool. Its methods may be called from any goroutine;
// those that need the pool fail before Start and after Stop. Most programs need only
// Handle, Start and Stop, and call through a tasks.Func; see the package comment.
type Agent struct {
	lifetime
	events
	queue
	cfg       Config // constant
	unlisted  bool   // it was given Config.Temporary and StateDir; cfg.Temporary is false then
	functions *function.Registry

	// The parts, constant from Start on. Each is nil until it is open, so that Close can be
	// called at any time.
	home    *home.Home
	id      state.Identity
	name    string
	names   hostNames
	port    *port.Port
	conns   *reach.Connector // to members
	history *history.Log     // nil without Config.History
	journal *journal.Journal // nil in an agent that keeps no tasks
	clock   *uptime.Clock    // measures the age of journal records; nil without a journal

	keeper       *keeper.Keeper // nil in a pool that cannot have keepers, and in the member pool
	keeperMemory *keeperMemory  // nil if keeper is
	fence        fence
	term         *keeper.Term // not nil in the member pool, see runPool
	host         *Agent       // that runs the member pool, or a caretaker

	siblings       *siblings       // nil unless the agent is a copy of a program
	siblingsOfHost *siblings       // the same, or for a caretaker those of its host
	services       *state.Services // nil unless the agent chooses its directory as a program
	heir           portHeir

	changedRetention atomic.Pointer[keeper.Retention] // nil before SetRetain

	access      reach.Access      // who may connect to this node
	rotation    rotation.Rotation // of the secret
	removals    *removal.Remover  // of hosts
	copies      copies            // nodes with the identity of this one
	invitations admission.Invitations
	runAs       *process.User  // user that tasks run as; nil: the agent's own
	runners     *host.Runners  // nil without the role worker
	gpus        *facts.GPUs    // nil without the role worker
	worker      *worker.Worker // nil without the role
	facts       facts.Facts
	resources   *host.Resources
	health      *doctor.Health
	mounts      *host.Mounts // nil without the role worker
	hub         *wire.Hub
	pool        *membership.Pool
	document    ownDocument
	directory   server.Directory
	figures     figures
	beacon      *beacon.Beacon // nil without Config.Multicast
	settings    *state.Settings
	public      reach.Server // for other hosts
	local       localAPI
	started     time.Time

	returnTimer *time.Timer  // ends a limited time out of use; the lock of settings guards it
	returnAt    atomic.Value // time.Time: that end, for readers that must not wait for the disk

	parts metrics.Parts
	bench bench.Runner

	// For Config.IdleExit.
	transfers     openTransfers
	metMember     atomic.Bool // another member has been present
	gaveUpJoining atomic.Bool // see Err

	opened chan struct{} // closed when Start opens nothing more
	done   chan struct{} // closed by Leave
	left   sync.Once     // closes done
}

// New checks the configuration and returns an Agent that has not opened anything.
func New(cfg Config) (*Agent, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	cfg.Logger, cfg.Slog = loggers(cfg.Logger, cfg.Slog)

	a := &Agent{
		cfg:       cfg,
		functions: function.NewRegistry(),
		opened:    make(chan struct{}),
		done:      make(chan struct{}),
		health:    doctor.NewHealth(!cfg.Unavailable),
		settings:  &state.Settings{},
		copies:    copies{known: map[netip.AddrPort]bool{}},
		rotation:  rotation.Rotation{Announced: wake.New()},
	}
	a.ctx, a.cancel = context.WithCancel(context.Background())

	if cfg.Temporary && cfg.StateDir != "" {
		a.cfg.Temporary = false
		a.unlisted = true
	}

	a.logger = logs.From(cfg.Logger)
	a.stdLogger = cfg.Logger
	a.queue = queue{lifetime: &a.lifetime, cfg: &a.cfg, access: &a.access, figures: &a.figures}
	a.events = events{lifetime: &a.lifetime, feed: api.NewFeed(), figures: &a.figures}
	a.service = a.newJobService()
	a.removals = removal.New(removalAgent{a}, &a.rotation)
	a.local.options = a.apiOptions()
	return a, nil
}

// Start opens the agent's port and joins the pool. It returns when others can reach the
// agent, which may be before it has found others. ctx bounds only the start. If Start fails
// it closes everything again; otherwise the caller must call Stop. Start fails once with
// ErrCopied if the state directory is a copy of another live node's. If the agent finds that node
// later, see Copied.
func (a *Agent) Start(ctx context.Context) error {
	if !a.state.CompareAndSwap(fresh, starting) {
		return errors.New("agent: Start was called twice")
	}

	// Close interrupts the start.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(a.ctx, cancel)
	defer stop()

	err := a.open(ctx)
	close(a.opened)
	if err != nil && a.state.Load() == starting {
		a.Close()
		return a.cfg.withFields(err)
	}
	if !a.state.CompareAndSwap(starting, up) { // Close was called during the start, and closes the parts now
		return ErrClosed
	}

	a.planStoredReturn()
	a.warnOfOpenListener()
	a.warnOfUnusedSecret()
	a.warnOfStrandedJobs()

	runsForeignCode := slices.ContainsFunc(a.document.Kinds, func(k string) bool { return k != string(tasks.Function) })
	if runsForeignCode && !a.cfg.TellsTrust {
		warnTrust(a.cfg.Logger, a.Info().Trust)
	}
	return nil
}

// Ready reports whether the agent is up.
func (a *Agent) Ready() bool { return a.running() == nil }

// Done returns a channel that is closed when a client has asked the agent to leave, see Leave, after Config.IdleExit, or
// when the agent must be made again, see Copied. The program should stop the agent then.
func (a *Agent) Done() <-chan struct{} { return a.done }

// Handle registers functions that this node runs for other nodes. It must be called before Start.
func (a *Agent) Handle(fs ...tasks.Registered) error {
	if a.state.Load() != fresh {
		return errors.New("agent: Handle was called after Start")
	}

	for _, f := range fs {
		if err := a.functions.Register(f); err != nil {
			return err
		}
	}
	return nil
}

// Use adds middleware around the functions that this node has registered, the outermost first. It must be called before
// Start.
func (a *Agent) Use(m ...tasks.Middleware) error {
	if a.state.Load() != fresh {
		return errors.New("agent: Use was called after Start")
	}
	a.functions.Middleware = append(a.functions.Middleware, m...)
	return nil
}

// Drain makes the worker reject new tasks, and waits until the running tasks have ended and their files were fetched. It
// returns the error of ctx if that ends first. SetAvailable(true) or a restart ends the draining.
func (a *Agent) Drain(ctx context.Context) error {
	if err := a.running(); err != nil {
		return err
	}
	return a.health.Drain(ctx)
}

// BeginStop finds the tasks that have caused the stop of this agent, such as reboot, so that they are not run
// again. Programs that do not use Stop call it before Drain.
func (a *Agent) BeginStop() {
	a.markLeaving()
	if a.running() == nil && a.worker != nil {
		a.worker.BeginStop()
	}
}

// Interrupt stops the tasks that run here, and waits until they have ended or ctx ends. The
// nodes that submitted them run them elsewhere, or here when this node is back. As after
// Drain, the worker rejects new tasks.
func (a *Agent) Interrupt(ctx context.Context) error {
	if err := a.running(); err != nil || a.worker == nil {
		return err
	}
	return a.worker.Stop(ctx)
}

// LongestGrace returns the longest tasks.Options.Grace of the tasks that run here, and so how long Interrupt may take.
// For a task with a checkpoint it includes the time for the transfer.
func (a *Agent) LongestGrace() time.Duration {
	if a.running() != nil || a.worker == nil {
		return 0
	}
	return a.worker.LongestGrace()
}

// Leave announces to the pool that this node leaves, and closes Done, so that the program
// closes the agent. ctx bounds the time for the announcement to spread.
func (a *Agent) Leave(ctx context.Context) error {
	if err := a.running(); err != nil {
		return err
	}

	a.markLeaving()
	a.history.Add(history.Event{Name: history.Stopping})
	err := a.pool.Leave(ctx)
	a.left.Do(func() { close(a.done) })
	return err
}

const (
	// stopTimeout is how long Stop waits for interrupted programs, for results, and for the announcement that the agent leaves.
	stopTimeout = time.Second
	// functionStopTimeout is how long it waits for interrupted functions.
	functionStopTimeout = 500 * time.Millisecond
)

// Stop ends the agent in order. It drains the worker until ctx ends, and interrupts the tasks that are left, which then run
// elsewhere. It leaves the pool and closes the agent. Functions get half a second to return, and programs a second and their grace.
// The error is that of Close. It names each function that still runs.
func (a *Agent) Stop(ctx context.Context) error {
	a.BeginStop()

	err := a.Drain(ctx)
	if err != nil && a.running() == nil && a.worker != nil {
		a.interruptBriefly()
	}
	if err == nil && a.master != nil {
		a.awaitOwnResults(ctx)
	}

	a.warnOfWaitingJobs()
	a.siblings.close()

	bye, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	a.Leave(bye) // members that miss the announcement detect the failure
	return a.Close()
}

// awaitOwnResults lets the last results of the drained worker reach the callers on this node.
func (a *Agent) awaitOwnResults(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	a.master.AwaitLocalResults(ctx)
}

// interruptBriefly stops the tasks that run here. Close kills the programs that are left.
func (a *Agent) interruptBriefly() {
	patience := stopTimeout
	if a.worker.RunsOnlyFunctions() {
		patience = functionStopTimeout
	}

	ctx, cancel := context.WithTimeout(context.Background(), patience+a.LongestGrace())
	defer cancel()
	if err := a.Interrupt(ctx); err != nil {
		a.worker.AbandonFunctions()
	}
}

// closeTimeout bounds how long Close waits for runners that ignore their context.
const closeTimeout = 10 * time.Second

// Close is the last step of Stop, which programs should call instead. It kills the tasks that run here. Of the tasks that were submitted here, it
// cancels those that are not in the journal. Those in the journal continue on other nodes, and the next
// start restores them. Other members see the node fail unless Leave was called. When Close has returned,
// nothing of the agent runs except what its error names. It may be called twice.
func (a *Agent) Close() error {
	switch a.state.Swap(closed) {
	case closed:
		return nil
	case starting: // parts that Start opens after this would stay open
		a.cancel()
		<-a.opened
	}

	a.history.Add(history.Event{Name: history.Stopping})
	a.cancel()
	a.cancelReturn()
	a.siblings.close()
	if a.keeper != nil {
		a.keeper.Close()
	}

	// Events and requests end first.
	a.feed.Close() // ends the event streams, which would delay the shutdown of the servers
	if a.bus != nil {
		a.bus.Close()
	}
	errs := []error{a.hooks.Close()}
	if a.master != nil {
		a.master.BeginClose()
	}
	a.closeServers()
	closeOpen(a.local.tcp) // a failed start may have opened it without a server
	errs = append(errs, closeOpen(a.beacon))

	// Tasks.
	if a.master != nil {
		a.master.Close()
	}
	if a.worker != nil {
		ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
		errs = append(errs, a.worker.Close(ctx))
		cancel()
	}

	// Connections to other nodes.
	errs = append(errs, closeOpen(a.hub), closeOpen(a.pool))
	if a.conns != nil {
		a.conns.Close()
	}
	errs = append(errs, closeOpen(a.port))

	// Files close when no goroutine uses them any more.
	a.wg.Wait()
	a.budget.Close()
	errs = append(errs, a.runners.Close())
	defer func() { a.history.Close() }() // errors are logged
	if a.clock != nil {
		a.clock.Close()
	}
	errs = append(errs, closeOpen(a.journal), closeOpen(a.contents))

	if a.home != nil {
		if a.Copied() {
			errs = append(errs, a.copies.move())
		}
		errs = append(errs, a.home.Release())
	}
	return errors.Join(errs...)
}

// closeOpen closes a part, unless Start has not opened it.
func closeOpen[Part interface {
	comparable
	io.Closer
}](p Part) error {
	var none Part
	if p == none {
		return nil
	}
	return p.Close()
}
