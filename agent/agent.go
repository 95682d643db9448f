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
	"github.com/scagent/scagent/agent/internal/replicas"
	"github.com/scagent/scagent/agent/internal/rotation"
	"github.com/scagent/scagent/agent/internal/state"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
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

// Agent is a member of a pool. It runs tasks for other members, and submits tasks to them. Create
// one with New, and make calls through a tasks.Func, as the package comment shows.
//
// Most programs need only five methods: Handle registers functions, Start joins the pool, Members
// lists it, Jobs manages the stored jobs, and Stop ends the agent. The others are for these uses:
//
//   - Running commands and lists: Submit, SubmitMany, OpenBatch, Run, Task, Tasks, Cancel, Change.
//   - Large files: PutBlob, OpenBlob, DropBlob.
//   - Events and requests: Send, On, Events, Request, Answer.
//   - Watching the pool: Self, KnownMembers, AwaitMembers, WatchMembers.
//   - Joining: Join, JoinError, Invite, JoinInvited, Keep, Keepers.
//   - This node's work and data: Use, TasksHere, SetAvailable, ChangeAvailability, Data, SetData,
//     ChangeData.
//   - Reloading the configuration: SetGivenData, SetHooks, SetJoin, SetRetain, SetSlots.
//   - Health and HTTP: Ready, Info, Diagnose, APIHandler, Page.
//   - Stopping in steps: BeginStop, Drain, LongestGrace, Interrupt, Leave, Close.
//   - Finding out why the agent ended: Done, Err, Copied, StartsAgain.
//
// Any other method serves package tasks or the scagent command.
//
// Its methods may be called from any goroutine. Those that need the pool return ErrNotStarted
// before Start, and ErrClosed after Stop.
type Agent struct {
	lifetime
	events
	queue
	cfg       Config // constant once Start has returned
	unlisted  bool   // the caller set both Config.Temporary and StateDir; New then clears cfg.Temporary
	functions *function.Registry

	// The agent's parts, constant once Start has returned. Each is nil until it is opened, so that
	// Close can be called at any time.
	home    *home.Home
	id      state.Identity
	name    string
	names   hostNames
	port    *port.Port
	conns   *reach.Connector // opens connections to other members
	history *history.Log     // nil without Config.History
	journal *journal.Journal // nil if cfg.Temporary is set, as in the keepers' pool member
	clock   *uptime.Clock    // measures the age of journal records; nil if journal and term are both nil

	keeper       *keeper.Keeper // nil without the full secret, with Config.PKI, and in the keepers' pool member
	keeperMemory *keeperMemory  // nil if keeper is nil
	fence        fence
	term         *keeper.Term // set only in the keepers' pool member (see runPool)
	host         *Agent       // for a pool member or a caretaker, the agent that runs it; otherwise nil

	siblings       *siblings        // the other copies of this program on the host; may be nil
	claims         *replicas.Claims // the keys that this agent is claiming among its replicas
	schedules      *replicas.Book   // nil unless the agent stores the jobs of a program
	scheduleNews   wake.Signal      // signals that replicas may need to hear of a schedule
	siblingsOfHost *siblings        // the same as siblings, but in a caretaker, host.siblings
	services       *state.Services  // set only if the agent picks its state directory by Config.Program
	heir           portHeir

	changedRetention atomic.Pointer[keeper.Retention] // nil before SetRetain

	access          reach.Access      // who may connect to this node
	rotation        rotation.Rotation // follows changes of the secret
	removals        *removal.Remover  // tracks hosts that were removed from the pool
	copies          copies            // detects other nodes with this node's identity
	invitations     admission.Invitations
	secrets         *secret.Source // where the agent has looked for its secret
	runAs           *process.User  // the user that tasks run as; nil for the agent's own user
	runners         *host.Runners  // nil without the worker role
	gpus            *facts.GPUs    // nil without the worker role
	worker          *worker.Worker // nil without the worker role
	facts           facts.Facts
	resources       *host.Resources
	health          *doctor.Health
	mounts          *host.Mounts // nil without the worker role
	hasProbedImages bool         // the probe at the start has given a final result
	hub             *wire.Hub
	pool            *membership.Pool
	document        ownDocument
	directory       server.Directory
	figures         figures
	beacon          *beacon.Beacon // nil without Config.Multicast
	settings        *state.Settings
	public          reach.Server // serves HTTP requests from other hosts
	local           localAPI
	started         time.Time

	returnTimer *time.Timer  // makes the worker available again after a set time; guarded by the settings lock
	returnAt    atomic.Value // the time.Time of that return, for readers that must not wait for the disk

	seeds             atomic.Pointer[[]string] // Config.Join, or the addresses of the last SetJoin
	restartsWithToken atomic.Bool              // the agent is stopping, because it has received a worker token

	neighbours neighbours

	parts metrics.Parts
	bench bench.Runner

	// For Config.IdleExit.
	transfers     openTransfers
	metMember     atomic.Bool                         // the agent has seen another member
	tooOld        membership.Recent[string, struct{}] // the members that the log has named as too old
	gaveUpJoining atomic.Bool                         // the idle exit came before any member was found; Err reports this

	opened chan struct{} // closed when Start has finished opening parts, even after a failure
	done   chan struct{} // closed by Leave
	left   sync.Once     // closes done
}

// New returns an agent with the given configuration, or an error if the configuration is invalid.
// The agent opens no ports or files until Start is called.
func New(cfg Config) (*Agent, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	cfg.Logger, cfg.Slog = loggers(cfg.Logger, cfg.Slog)

	a := &Agent{
		cfg:        cfg,
		functions:  function.NewRegistry(),
		opened:     make(chan struct{}),
		done:       make(chan struct{}),
		health:     doctor.NewHealth(!cfg.Unavailable),
		settings:   &state.Settings{},
		copies:     copies{known: map[netip.AddrPort]bool{}},
		neighbours: neighbours{changed: wake.New()},
		rotation:   rotation.Rotation{Announced: wake.New()},

		scheduleNews: wake.New(),
	}
	a.ctx, a.cancel = context.WithCancel(context.Background())

	if cfg.Temporary && cfg.StateDir != "" {
		a.cfg.Temporary = false
		a.unlisted = true
	}

	a.seeds.Store(&cfg.Join)
	a.logger = logs.From(cfg.Logger)
	a.stdLogger = cfg.Logger
	a.queue = queue{lifetime: &a.lifetime, cfg: &a.cfg, access: &a.access, figures: &a.figures}
	a.events = events{lifetime: &a.lifetime, feed: api.NewFeed(), figures: &a.figures}
	a.service = a.newJobService()
	a.removals = removal.New(removalAgent{a}, &a.rotation)
	a.local.options = a.apiOptions()
	return a, nil
}

// Start opens the agent's port and begins to join the pool. It returns once other hosts can reach
// the agent, which may be before it has found any of them. ctx limits only the start, not the
// agent's life.
//
// If Start succeeds, the caller must call Stop. If it fails, it has already closed everything.
// Start may be called only once.
//
// The error is ErrCopied if the state directory is a copy of another running node's. Create a new
// agent then, which gets a new identity. The agent may also detect this later (see Copied).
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
	a.warnOfStrandedJobs()

	runsForeignCode := slices.ContainsFunc(a.document.Kinds, func(k string) bool { return k != string(tasks.Function) })
	if runsForeignCode && !a.cfg.TellsTrust {
		warnTrust(a.cfg.Logger, a.Info().Trust)
	}
	return nil
}

// Ready reports whether the agent has started and has not been closed yet.
func (a *Agent) Ready() bool { return a.running() == nil }

// Done returns a channel that is closed when the agent has left the pool, after which the program
// should call Stop. That happens when the program or a client calls Leave, when Config.IdleExit
// expires, or when the agent must be created again (see StartsAgain).
func (a *Agent) Done() <-chan struct{} { return a.done }

// Handle registers functions, created with tasks.NewFunc, so that members of the pool can call them
// on this node. It must be called before Start. It returns an error if a function's name is invalid
// or already registered, or if the function has no implementation.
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

// Use adds middleware that wraps every call of the functions registered on this node. The first
// middleware is the outermost. Use returns an error if it is called after Start.
func (a *Agent) Use(m ...tasks.Middleware) error {
	if a.state.Load() != fresh {
		return errors.New("agent: Use was called after Start")
	}
	a.functions.Middleware = append(a.functions.Middleware, m...)
	return nil
}

// Drain makes the worker reject new tasks, and waits until the running tasks have ended and their
// files have been fetched. If ctx ends first, the error wraps its cause. The worker accepts tasks
// again after SetAvailable(true) or a restart.
func (a *Agent) Drain(ctx context.Context) error {
	if err := a.running(); err != nil {
		return err
	}
	return a.health.Drain(ctx)
}

// BeginStop is the first step of Stop. It identifies tasks that caused the agent to stop, such as a
// reboot command, so that they aren't run again. Only programs that perform the steps of Stop
// themselves need to call it, before Drain.
func (a *Agent) BeginStop() {
	a.markLeaving()
	if a.running() == nil && a.worker != nil {
		a.worker.BeginStop()
	}
}

// Interrupt stops the tasks that are running on this node, and waits until they have ended or ctx
// ends. Their submitters run them again elsewhere, or here once this node is back. As after Drain,
// the worker rejects new tasks.
func (a *Agent) Interrupt(ctx context.Context) error {
	if err := a.running(); err != nil || a.worker == nil {
		return err
	}
	return a.worker.Stop(ctx)
}

// LongestGrace returns how much time to allow Interrupt for the tasks' grace periods. That is the
// longest tasks.Options.Grace of the tasks running on this node, plus the time to upload the
// checkpoint if the task has one. The default grace period counts only for a task that has a
// checkpoint, or that was already cancelled or has timed out.
func (a *Agent) LongestGrace() time.Duration {
	if a.running() != nil || a.worker == nil {
		return 0
	}
	return a.worker.LongestGrace()
}

// Leave tells the other members that this node is leaving, and closes the Done channel so that the
// program closes the agent. ctx limits how long it waits for the announcement to spread. Most
// programs call Stop instead, which includes this step.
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
	// functionStopTimeout is how long Stop waits for interrupted functions.
	functionStopTimeout = 500 * time.Millisecond
)

// Stop shuts the agent down gracefully. It rejects new tasks, and lets running tasks finish until
// ctx ends. It then interrupts the remaining tasks, which run again elsewhere, leaves the pool and
// closes the agent. Interrupted functions get half a second to return, and processes get one second
// plus any grace period that their task has asked for (see LongestGrace).
//
// Stop returns the error of Close, which lists any functions that are still running. To perform the
// steps separately, call BeginStop, Drain, Interrupt, Leave and Close.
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

// awaitOwnResults waits briefly for the drained worker's last results to reach the callers on this
// node.
func (a *Agent) awaitOwnResults(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	a.master.AwaitLocalResults(ctx)
}

// interruptBriefly stops the tasks that run here, and waits a short time for them. Close kills any
// processes that remain.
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

// Close shuts the agent down at once, and kills the tasks that are running on this node. Most
// programs should call Stop instead, which ends with Close. Unless Leave was called first, the
// other members see this node as failed.
//
// Tasks that were submitted here and stored on disk continue on other nodes, and the next start
// restores them. Tasks that exist only in memory, such as calls, are cancelled, and so is a batch
// that is neither detached nor rejoinable.
//
// After Close returns, nothing of the agent is still running, except what the error lists and any
// unfinished calls of the functions passed to On and Answer. Calling it again does nothing.
func (a *Agent) Close() error {
	switch a.state.Swap(closed) {
	case closed:
		return nil
	case starting: // wait for Start, or the parts that it opens later would stay open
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

// closeOpen closes p, or does nothing if p is nil because Start never opened it.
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
