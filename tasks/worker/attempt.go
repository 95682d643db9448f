package worker

import (
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/store/versions"
	"github.com/scagent/scagent/tasks/wire"
)

// attempt is one execution of a task that the worker has accepted. Worker.mu guards its fields,
// unless they are atomic or their comments say otherwise.
type attempt struct {
	// These fields are constant once the attempt has started, except that Detach sets terms.Lease.
	w                  *Worker
	master, masterName string // id and name of the node that offered it
	key                wire.Key
	run                tasks.ID
	index              uint32
	priority           int16 // orders the waiting attempts of one owner and master
	slots              int
	timeout            time.Duration
	needs              tasks.Resources // the resources that it needs in addition to slots
	share              *share          // the resources that it holds; nil if it needs no resources and no slot number
	spec               string          // hash of the task, for the history
	account            *account        // its owner's fair-share account; nil if restored after a restart
	terms              wire.Terms
	atMostOnce         bool
	durable            bool // the master has the task on disk
	whole              bool // it takes all slots

	phase        wire.AttemptPhase
	isAbandoned  bool // Close doesn't wait for it; see AbandonFunctions
	isSideBySide bool // see execution.Attempt.SideBySide; constant once it has started
	loans        int  // the number of calls that its function is waiting for; see Lend
	stop         stop
	suspicion    suspicion              // whether it caused the agent to stop; see BeginStop
	wantsInputs  bool                   // it is registered with the prefetcher, Worker.inputs
	discards     bool                   // its output is discarded
	keys         keysState              // the state of its terminal's input stream
	fellSilent   bool                   // its last link ended because the master went silent
	inputCutOff  atomic.Bool            // the download of an input failed while the link was broken
	sawFullDisk  atomic.Bool            // its standard error has reported a full disk
	wasDetached  atomic.Bool            // its job was detached after the offer
	wasOrphaned  atomic.Bool            // the link on which it was offered has ended
	link         *wire.Link             // nil while the master is not connected
	sentOn       *wire.Link             // the last link on which the outcome was sent
	out          atomic.Pointer[output] // nil until it writes output, which most functions never do

	hasGoroutine atomic.Bool                         // Worker.run has begun
	missingTemp  atomic.Pointer[execution.TempError] // set if a temporary input couldn't be fetched from its holder
	gathered     atomic.Bool                         // Worker.gatherTemp has already run for it

	began       time.Time       // when it started; for registered functions, sendStarted sets it
	kill        chan struct{}   // closed once, to kill it (execution.Attempt.Kill); nil for registered functions
	stall       *time.Timer     // calls checkStall after a stop
	result      wire.Result     // when finished: the outcome
	files       []tasks.Content // when finished: the files of the outcome, which the worker keeps
	stored      *stored         // when finished: its entry in the outbox, or nil
	version     *versions.Job   // when finished: the version of a project that it has used, or nil
	expire      *time.Timer     // gives the attempt up; runs while link is nil
	preparation *preparation    // nil unless it has started and may need preparation
	aside       *postponement   // set while it is postponed and has given up its slots
	checkpoints *checkpoints    // nil unless its task has a checkpoint; constant
	ctx         runContext

	entered  atomic.Bool   // Exec has been used on it
	door     process.Door  // lets Exec run commands in it; has its own lock
	finished chan struct{} // closed when it no longer runs; nil until watchRunning

	// These fields are constant once the attempt has started.
	task   *tasks.Task // without Packed; other attempts may share it
	packed []byte      // the arguments of a function
}

// unknownTask stands in for the task of an attempt that was restored from the journal after a
// restart. It must not be modified.
var unknownTask tasks.Task

// forgetLocked removes an attempt that isn't running, and releases its files, output and stored
// outcome.
func (w *Worker) forgetLocked(a *attempt) {
	a.stopExpiry()
	w.forgetInputsLocked(a)
	a.checkpoints.keepFirstLocked(0)
	for i := range a.files {
		w.cfg.Release(&a.files[i])
	}

	a.discardOutput()
	w.unstoreLocked(a)
	delete(w.attempts, a.key)
	w.stats.lastEnd = time.Now()

	if len(a.files) > 0 {
		w.changed.Broadcast() // Drain may wait for them
	}
}

// stallLimit is how long a stopped attempt may wait for a master that reads no output.
const stallLimit = 5 * time.Second

// endLocked cancels the context of a running attempt, and starts checking whether its output has
// stalled.
func (a *attempt) endLocked(why *tasks.StopError) {
	a.ctx.stop(why)
	a.out.Load().stalled() // checkStall looks for progress since this call
	a.stall = time.AfterFunc(stallLimit, a.checkStall)
}

// checkStall discards the output of a stopped attempt if the master does not read it, since
// the attempt could not end otherwise. It repeats the check until the runner has returned.
func (a *attempt) checkStall() {
	a.w.mu.Lock()
	defer a.w.mu.Unlock()
	switch {
	case a.phase != wire.Running:
	case a.out.Load().stalled():
		a.discardOutput()
	default:
		a.stall.Reset(stallLimit)
	}
}

// timeUp stops a running attempt after its timeout d.
func (a *attempt) timeUp(d time.Duration) {
	a.w.mu.Lock()
	defer a.w.mu.Unlock()
	if a.phase == wire.Running && !a.stop.hasBegun() {
		a.stop.add(byTimeout, tasks.StopTimeout)
		a.endLocked(&tasks.StopError{Reason: tasks.StopTimeout, After: d})
	}
}

// stopLocked asks a running attempt to stop. If it is already stopping, stop.add decides how the
// causes combine.
func (a *attempt) stopLocked(cause stopCause, r tasks.StopReason) {
	if a.phase != wire.Running {
		return
	}

	before := a.stop
	a.stop.add(cause, r)

	if a.stop.killed && !before.killed {
		if a.kill != nil {
			close(a.kill)
		}
		a.discardOutput()
	}

	if !before.hasBegun() {
		a.w.cfg.History.Add(history.Event{Name: history.Revoked, Task: a.key.Task, N: a.key.N, Why: r.String()})
		a.endLocked(&tasks.StopError{Reason: r})
	}
}

// dropLocked removes an attempt that its master does not want, or stops it if it runs.
func (w *Worker) dropLocked(a *attempt) {
	switch a.phase {
	case wire.Queued:
		w.queue.remove(a)
		w.forgetLocked(a)
	case wire.AwaitingGrant:
		w.forgetLocked(a)
		if next := w.leaveLocked(a); next != nil {
			w.start(next)
		}
	case wire.Running:
		a.discardOutput()
		a.stopLocked(byDrop, tasks.StopSuperfluous)
	case wire.Finished:
		w.forgetLocked(a)
	}
}

// giveUpLocked stops or removes an attempt that its master no longer wants. A running attempt with
// a checkpoint stays until the master has responded to the saved copies, because the master may
// have ended the task and a retry would resume from them. giveUpLocked reports whether a stays for
// that reason. Any other attempt is handled by dropLocked.
func (w *Worker) giveUpLocked(a *attempt) (stays bool) {
	maySave := a.phase == wire.Running && a.checkpoints != nil
	if !maySave || a.stop.isDropped() {
		w.dropLocked(a)
		return false
	}

	a.discardOutput()
	a.stopLocked(byGiveUp, tasks.StopSuperfluous)
	return true
}

// stdout and stderr adapt an attempt to an io.Writer for the corresponding output stream.
type (
	stdout attempt
	stderr attempt
)

func (w *stdout) Write(p []byte) (int, error) { return (*attempt)(w).output().write(wire.Stdout, p) }

func (w *stderr) Write(p []byte) (int, error) {
	if reportsFullDisk(p) {
		w.sawFullDisk.Store(true)
	}

	out := (*attempt)(w).output()
	out.complaints.Add(p)
	return out.write(wire.Stderr, p)
}

// output returns the output of a, and makes it at the first call.
func (a *attempt) output() *output {
	if a.out.Load() == nil {
		a.w.mu.Lock()
		defer a.w.mu.Unlock()

		o := newOutput(a.key, a.link, a.discards)
		if a.isDetached() {
			o.overflow = &overflow{}
		}
		if (a.durable || a.checkpoints != nil) && a.task.Terminal == nil && a.w.cfg.SpoolDir != "" {
			o.spools = a.w.spools
			o.keepsAll = true
		}
		a.out.CompareAndSwap(nil, o)
	}
	return a.out.Load()
}

// discardOutput discards the buffered output of a, and everything that it writes from now on.
func (a *attempt) discardOutput() {
	a.discards = true
	a.out.Load().discard()
}
