package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/kept"
	"github.com/scagent/scagent/tasks/observe/histogram"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/uptime"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/wire"
	"github.com/scagent/scagent/tasks/worker/internal/prefetch"
)

// Runner runs the attempts of one kind. Run returns when nothing of the attempt runs any more.
// The worker sets Started and Finished of the outcome, unless Run has set more exact times.
type Runner interface {
	Run(ctx context.Context, a *execution.Attempt) tasks.Outcome
}

// IdleProcesses are processes that runners keep for later attempts. They hold resources that the worker counts as free.
type IdleProcesses interface {
	// MakeRoom ends the idle processes that hold resources which attempt a needs, and waits for
	// them to exit. If a needs memory, it also ends the ones that don't fit into freeMemoryBytes.
	// Processes that could run a itself are kept.
	MakeRoom(ctx context.Context, a *execution.Attempt, freeMemoryBytes int64)
	// AllowIdle(false) ends them all, and no process is kept until AllowIdle(true). It must not block.
	AllowIdle(allowed bool)
}

// Config configures a Worker. Start from DefaultConfig; New copies it.
type Config struct {
	Node    string // id of this node; may be empty
	Name    string // name of this node, for SCAGENT_NODE
	User    string // the user that tasks run as, for the log
	Slots   int    // attempts that run at once. Default: 1
	Runners map[tasks.Kind]Runner
	Idle    IdleProcesses // Default: none

	// CheckMaster returns why this worker refuses all tasks of a node, or nil. It must not block,
	// and may be nil.
	CheckMaster func(node string) error

	// Check returns why this worker refuses a task, or nil. The text begins with a stable
	// code, see package policy. Check must not block. CheckDir checks the task's directory when
	// the attempt has its slots, and may block. Default: both accept all tasks.
	Check, CheckDir func(*tasks.Task) error
	// MaxRun bounds the run time of an attempt, whatever its master requests; 0 is no bound.
	MaxRun time.Duration
	// Env contains the environment variables for attempts without a GPU. GPUEnv returns the
	// variables for an attempt that holds the GPUs with the given numbers, and must not block.
	// Default: no variables.
	Env    map[string]string
	GPUEnv func(numbers []int) map[string]string
	// GPUCards names the card behind each GPU, by the GPU's number. GPUs with the same name share a card, and the worker
	// spreads attempts over the cards. Default: each GPU is a separate card.
	GPUCards []string
	// MaxGrace bounds tasks.Task.Grace; 0 is no bound.
	MaxGrace time.Duration
	// NoExec says that scagent exec is forbidden. The directories of failed tasks are then not
	// kept, since nobody could enter them.
	NoExec bool
	// SharesSignals says that the SIGTERM for the agent may reach its tasks too, as under Slurm. A program that
	// may have ended because of that signal runs again elsewhere, whatever its exit status.
	SharesSignals bool
	// LastContinued returns when the agent last received SIGCONT. Default: process.LastContinued.
	LastContinued func() time.Time

	// MaxQueued bounds the attempts that wait here, for all masters together. More are
	// rejected as Busy. Default: 8192.
	MaxQueued int
	// Lease is how long the worker keeps some attempts without a link to their master. It applies
	// to queued attempts, to unfinished attempts of at-most-once tasks, and to attempts whose
	// caller is waiting (Task.Awaited), including their outcomes. Default: 3s.
	Lease time.Duration
	// FixedLease makes the worker ignore a longer lease in the wire.Terms of an attempt.
	FixedLease bool
	// KeepOutcome is how long attempts continue, and outcomes are kept, without a link to their
	// master, unless Lease, KeepDetached or Retain applies. An attempt's wire.Terms may ask for
	// longer. Default: 11m, which outlasts tasks.DefaultGiveUp.
	KeepOutcome time.Duration
	// KeepDetached is how long the outcomes of detached jobs are kept without a link. Their
	// attempts run to their end. Default: 7 days, as long as a master keeps their files.
	KeepDetached time.Duration
	// Reconnect tries to open a link to a master. It is called periodically while that master is
	// disconnected and the worker has attempts or outcomes of its detached jobs, or the last
	// checkpoint of a task that the master has on disk. Default: nil, so only masters open links.
	Reconnect func(ctx context.Context, master string)

	// Journal stores outcomes so that they survive a restart of this agent. It is used for tasks
	// that their masters have on disk, except in batches that aren't detached. It keeps an outcome
	// until it is acknowledged or Retain expires. For a detached job, KeepDetached applies instead
	// of Retain, and for other outcomes with files, KeepOutcome does. MaxRetained and
	// MaxRetainedBytes limit the number and total size of the outcomes, and the oldest are dropped
	// first. All of them are in memory too, so that they can be sent on a new link at once.
	// Default: no Journal, 24h, 10,000 and 32 MiB.
	Journal          Journal
	Retain           time.Duration
	MaxRetained      int
	MaxRetainedBytes int
	// NoMemoryLimit returns why the runner of a kind does not enforce execution.Attempt.MemoryBytes, or "". It may be nil.
	NoMemoryLimit func(tasks.Kind) string

	// Clock measures how long outcomes are kept. Default: a clock that starts with New, or
	// with the newest outcome in the Journal.
	Clock *uptime.Clock

	// SpoolDir is a directory for this worker's exclusive use. If it is set, the worker keeps all
	// output of an attempt until the outcome is acknowledged, up to MaxSpoolBytes per attempt. That
	// applies to tasks that their masters have on disk and to tasks with a checkpoint, unless they
	// use a terminal. Default: none, and 1 GiB.
	SpoolDir      string
	MaxSpoolBytes uint64
	// FreeBytes returns the free space on the disk of SpoolDir. Default: unlimited.
	FreeBytes func() int64

	// Open opens a blob that a task refers to by hash, fetching it if necessary. node is the master
	// that offered the task, though the data may come from another worker.
	Open func(ctx context.Context, node string, c *tasks.Content, kin blob.Kin) (io.ReadCloser, error)
	// Cache is where Open stores the blobs that it has fetched. If it is set, inputs are prefetched
	// before their attempts run. Default: none.
	Cache prefetch.Cache
	// IsPinned is passed on as execution.Attempt.IsPinned. Default: none.
	IsPinned func(hash string) bool
	// Budget manages disk space. It keeps the files that the tasks of a job share, and frees space
	// for attempts. Default: none.
	Budget *budget.Budget
	// Descriptors lets tasks wait while the process has too many open files. Default: none, they never wait.
	Descriptors Descriptors
	// Holdings lets masters find and reuse the worker's cached files. Default: none.
	Holdings Holdings
	// Evict removes blobs from the cache as soon as they are unused. It must return quickly. By
	// default they remain cached.
	Evict func(hashes []string)
	// Keep takes ownership of a file that a task has created. A file of at most inline bytes is
	// included in the result message. Release gives a kept file up again.
	Keep    func(path string, inline int64) (tasks.Content, error)
	Release func(c *tasks.Content)
	// Label sets the name under which a blob from Keep or KeepTemp appears in the list of cache
	// entries. It may be nil.
	Label func(blob, name string)
	// Relate adds a blob from Keep to a family of related blobs, as blob.Cache.Relate does. It may
	// be nil.
	Relate func(family string, m blob.Member)
	// Versions removes the old versions of projects from the cache. By default they remain cached.
	Versions VersionStore
	// KeepTemp takes ownership of a temporary output, which stays on this worker (see
	// tasks.Task.OutputsTemp).
	KeepTemp func(ctx context.Context, path string) (tasks.Content, error)
	// Leftovers keeps the changes of failed tasks. If it is nil, only what the master stores is kept.
	Leftovers LeftoverStore
	// ProtectLeftovers is how long such changes are evicted last, unless they are fetched.
	ProtectLeftovers time.Duration
	// GatherTemp fetches many small temporary inputs in bulk, so that Open finds them in the cache.
	// It may be nil.
	GatherTemp func(ctx context.Context, master string, files []tasks.Content)
	// Sync flushes a kept file to disk, and Hold takes ownership of it again after a restart.
	// Without Sync, outcomes with files are not stored in the Journal.
	Sync func(c *tasks.Content) error
	Hold func(c *tasks.Content)
	// Store takes over the value of a function that is too large for a message, as Keep does
	// with a file.
	Store func(value []byte) (tasks.Content, error)
	// Checkpoints stores copies of checkpoints until masters fetch them. Without it, tasks with a
	// checkpoint are refused.
	Checkpoints CheckpointStore
	// Running reports which of the given programs each task on this host is running, keyed by task
	// ID. Default: none.
	Running func(programs []string) map[string][]string
	// Unable is called when an attempt could not be started for a reason that may affect all
	// attempts. It must not block. Default: none.
	Unable func()
	// Busy is called with the number of slots in use when that number or BusyGPUs changes. It must not block.
	Busy func(slots int)

	// Received is called for each attempt that starts, with the link to its master, which is
	// nil if it is broken. It must not block, since the worker's lock is held. Default: none.
	Received func(master string, l *wire.Link, k wire.Key, run tasks.ID, kind tasks.Kind)

	// History receives the events of attempts, for checking. It may be nil.
	History *history.Log

	Logger *log.Logger
	// Slog is the logger that task functions get through tasks.FromContext. Default: slog's default
	// logger.
	Slog *slog.Logger
}

func (c *Config) log() *slog.Logger { return logs.From(c.Logger) }

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		Slots:       1,
		MaxQueued:   8192,
		Lease:       3 * time.Second,
		KeepOutcome: tasks.DefaultGiveUp + giveUpMargin,
		Retain:      24 * time.Hour,
		MaxRetained: 10_000,
		Check:       func(*tasks.Task) error { return nil },
		CheckDir:    func(*tasks.Task) error { return nil },
		Release:     func(*tasks.Content) {},
		Hold:        func(*tasks.Content) {},
		Store: func([]byte) (tasks.Content, error) {
			return tasks.Content{}, errors.New("this worker doesn't store files")
		},
		Busy:    func(int) {},
		Running: func([]string) map[string][]string { return nil },
		Unable:  func() {},
		Logger:  log.New(io.Discard, "", 0),

		LastContinued: process.LastContinued,

		KeepDetached:     7 * 24 * time.Hour,
		MaxRetainedBytes: 32 << 20,

		MaxSpoolBytes: 1 << 30,
		FreeBytes:     func() int64 { return math.MaxInt64 },
	}
}

// Worker runs the task attempts that masters offer to this node. It handles their messages by
// implementing wire.FromMaster.
type Worker struct {
	cfg Config         // constant except Slots, which mu guards; see SetSlots
	wg  sync.WaitGroup // the goroutines of runAll, and background work such as reporting on a new link or removing a spool

	inputs *prefetch.Fetcher // nil without Config.Cache
	failed *kept.Store
	spools *spoolDir
	speed  speedMeter
	values callValues

	lastCall atomic.Pointer[sharedCall]

	handover chan *attempt // passes an attempt to the idle goroutine in runAll
	hasIdle  atomic.Bool
	quit     chan struct{} // closed by Close

	ctx    context.Context    // for Config.Reconnect
	cancel context.CancelFunc // called by Close

	// mu guards the fields below and those of every attempt. It is not held while a runner
	// runs or output is written. Link methods that are called with mu held do not block.
	mu           sync.Mutex
	attempts     map[wire.Key]*attempt
	queue        queue
	returning    []*attempt   // postponed attempts that are ready; they get the next slots
	awaitSpace   []*wire.Link // of the masters whose tasks were handed back since an attempt last ended
	outbox       outbox
	stats        counters
	busy         int // slots in use
	lent         lentSlots
	holders      int // attempts that have been given their slots, including those that need none
	resources    resources
	descriptors  descriptorLedger
	reported     int   // the last argument of Config.Busy
	reportedGPUs int64 // BusyGPUs at that call

	setupFeeds map[feedKey]*setupFeed // the setups for which attempts are waiting

	holdersTimer   *time.Timer // calls reportHolders; nil if no attempt has been queued or has used resources lately
	reconnectTimer *time.Timer // calls reconnect; nil if no call is scheduled

	fresh       []*attempt  // attempts that started since the timer below was set
	started     *time.Timer // calls sendStarted; runs while there are fresh attempts
	stopBegan   time.Time   // when BeginStop was first called, or zero
	draining    bool
	vacated     bool // see Vacate
	unavailable bool // see SetAvailable
	paused      bool // see SetPaused
	closed      bool
	changed     sync.Cond // wakes Drain: nothing runs, files were fetched, or Resume was called
}

// New returns a Worker, and restores the outcomes and checkpoints in its journal. It starts no
// background work.
func New(cfg Config) (*Worker, error) {
	w := &Worker{
		failed:     kept.NewStore(cfg.Budget),
		cfg:        cfg,
		attempts:   map[wire.Key]*attempt{},
		lent:       lentSlots{},
		setupFeeds: map[feedKey]*setupFeed{},
		handover:   make(chan *attempt),
		quit:       make(chan struct{}),
	}
	w.ctx, w.cancel = context.WithCancel(context.Background())
	w.changed.L = &w.mu
	w.queue.accounts.byOwner = map[string]*account{}
	w.resources.used = tasks.Resources{}
	w.resources.taken = map[unitKey]bool{}
	w.resources.gpuEnv = cfg.GPUEnv
	w.resources.cards = newCards(cfg.GPUCards)
	w.stats = counters{ran: map[Ending]*histogram.Times{}, rejected: map[tasks.Code]uint64{}}

	w.spools = &spoolDir{path: cfg.SpoolDir, maxBytes: cfg.MaxSpoolBytes, freeBytes: cfg.FreeBytes, log: cfg.log(), removals: &w.wg}

	w.started = time.AfterFunc(time.Hour, w.sendStarted)
	w.started.Stop()

	if cfg.Cache != nil {
		w.inputs = prefetch.New(cfg.Cache, w.metered(cfg.Open))
		w.cfg.Open = w.inputs.Open
	}

	if w.cfg.Clock == nil {
		w.cfg.Clock = uptime.New()
	}

	if cfg.Journal != nil {
		w.outbox.attempts = map[uint64]*attempt{}
		w.mu.Lock()
		defer w.mu.Unlock()
		if err := w.restoreLocked(); err != nil {
			return nil, err
		}
		if err := w.restoreCheckpointsLocked(); err != nil {
			return nil, err
		}
	}

	w.sweepSpools()
	return w, nil
}

// Start starts the expiry timers of the attempts that New has restored. Call it when everything
// that Config refers to is ready for use, and before any link is up.
func (w *Worker) Start() {
	w.mu.Lock()
	defer w.mu.Unlock()

	for _, a := range w.attempts {
		w.expireLocked(a)
	}
}

// Load returns the load that the worker reports to its masters.
func (w *Worker) Load() wire.Load {
	w.mu.Lock()
	defer w.mu.Unlock()
	return wire.Load{
		Slots:    uint32(w.cfg.Slots),
		Busy:     uint32(w.busy),
		Queued:   uint32(w.queue.len()),
		Draining: w.rejectsAllLocked(),

		Unavailable: w.onlyForcedLocked(),
	}
}

// Drain stops accepting attempts and rejects the queued ones. It returns when all attempts
// with slots have ended and connected masters have the spooled output and the files, or with an error
// when ctx ends. It returns ErrResumed if Resume is called meanwhile.
func (w *Worker) Drain(ctx context.Context) error {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.draining = true
	w.forgetAnnouncedLocked("")
	w.giveBackWaitingLocked()
	for _, a := range slices.Collect(w.queue.each) {
		if !w.hasCallerLocked(a) {
			w.rejectQueuedLocked(a, tasks.Draining, "the worker is draining")
		}
	}

	defer context.AfterFunc(ctx, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.changed.Broadcast()
	})()
	for !w.drainedLocked() && w.draining && ctx.Err() == nil {
		w.changed.Wait()
	}

	switch {
	case !w.draining:
		return ErrResumed
	case w.holders > 0:
		return fmt.Errorf("drain: %d %s still running: %w", w.holders, phrase.Plural(w.holders, "task is", "tasks are"), context.Cause(ctx))
	case !w.drainedLocked():
		return fmt.Errorf("drain: a task's output or files are still being downloaded: %w", context.Cause(ctx))
	}
	return nil
}

// Stop asks all running attempts to stop, like a cancellation, and then drains the worker.
// Masters learn that the worker was stopped. They retry the tasks elsewhere, or here when the
// worker is back, and do not count the attempts as failures of the tasks. They do not retry
// at-most-once tasks, nor those that BeginStop has found to be the cause.
func (w *Worker) Stop(ctx context.Context) error {
	w.mu.Lock()
	w.giveBackWaitingLocked()
	for _, a := range w.attempts {
		a.stopLocked(byShutdown, tasks.StopCancel)
	}
	w.mu.Unlock()
	return w.Drain(ctx)
}

// ErrResumed is returned by Drain when the worker accepts attempts again.
var ErrResumed = errors.New("drain: the worker was made available again and accepts new tasks")

// Resume accepts attempts again after Drain. It does nothing after Close.
func (w *Worker) Resume() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.draining = w.closed
	w.changed.Broadcast()
}

// Close kills all running attempts and waits for their runners. Outcomes on disk stay there.
// If ctx ends first, the error names the tasks whose runners have not returned. Close may be
// called twice.
func (w *Worker) Close(ctx context.Context) error {
	w.mu.Lock()
	w.started.Stop()
	w.cancel()
	if w.reconnectTimer != nil {
		w.reconnectTimer.Stop()
	}

	if !w.closed {
		close(w.quit)
	}
	w.closed = true
	w.draining = true

	for _, a := range w.attempts {
		a.stopExpiry()
		a.checkpoints.giveUpLocked()

		a.stopLocked(byClose, tasks.StopKill)
		if a.link == nil {
			a.stopLocked(byDrop, tasks.StopKill)
		}
		if a.stored != nil {
			a.out.Load().leaveSpool()
		}
		a.discardOutput()

		if a.phase == wire.AwaitingGrant {
			w.leaveLocked(a)
		}
		if a.phase != wire.Running {
			delete(w.attempts, a.key)
		}
	}

	w.queue = queue{accounts: w.queue.accounts}
	w.unwatchHoldersLocked()
	w.mu.Unlock()

	done := make(chan struct{})
	go func() {
		if w.inputs != nil {
			w.inputs.Close()
		}
		w.failed.Close()
		w.wg.Wait()
		close(done)
	}()
	select {
	case <-done:
		return w.errStillRunning()
	case <-ctx.Done():
		return cmp.Or(w.errStillRunning(), errors.New("worker: its goroutines have not ended in time"))
	}
}

// Outcomes returns how many outcomes wait for the acks of their masters.
func (w *Worker) Outcomes() int {
	w.mu.Lock()
	defer w.mu.Unlock()

	n := 0
	for _, a := range w.attempts {
		if a.phase == wire.Finished {
			n++
		}
	}
	return n
}
