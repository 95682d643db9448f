package worker

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/wire"
)

const (
	// startedDelay is how long an attempt runs before its master gets a start message. Shorter
	// attempts need no such message.
	startedDelay = time.Millisecond
	// maxInlineOutputs bounds the bytes of files inside a result. The master fetches other files
	// by hash.
	maxInlineOutputs = 256 << 10
)

// readyLocked prepares the start of an attempt that has its slots.
func (w *Worker) readyLocked(a *attempt) {
	a.phase = wire.Running
	a.isSideBySide = a.terms.Batch && !a.terms.OneAtATime && 2*a.slots <= w.cfg.Slots
	if a.link == nil {
		w.expireLocked(a)
	}
	if w.cfg.History.On() {
		w.cfg.History.Add(history.Event{
			Name:  history.Started,
			Task:  a.key.Task,
			Run:   a.run,
			N:     a.key.N,
			Kind:  a.task.Kind,
			Spec:  a.spec,
			Slots: a.slots,
		})
	}

	if w.cfg.Received != nil {
		w.cfg.Received(a.master, a.link, a.key, a.run, a.task.Kind)
	}

	// One timer sends the start messages of all attempts that still run after startedDelay.
	w.fresh = append(w.fresh, a)
	if len(w.fresh) == 1 {
		w.started.Reset(startedDelay)
	}

	if !a.isRegisteredFunction() {
		a.kill = make(chan struct{})
		a.began = time.Now()
	}
}

// sendStarted sends start messages for the recently started attempts that are still running.
func (w *Worker) sendStarted() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sendStartedLocked()
}

// isStartOverdueLocked reports whether a program has run for startedDelay, and the timer has not sent its start message.
func (w *Worker) isStartOverdueLocked(a *attempt) bool {
	isProgram := a.kill != nil
	return isProgram && slices.Contains(w.fresh, a) && time.Since(a.began) > startedDelay
}

func (w *Worker) sendStartedLocked() {
	began := time.Now().Add(-startedDelay)
	for _, a := range w.fresh {
		if a.began.IsZero() { // short functions do not pay for reading the clock
			a.began = began
		}
		if a.phase == wire.Running && a.link != nil {
			a.link.SendStarted(a.key)
		}
	}

	clear(w.fresh)
	w.fresh = w.fresh[:0]
}

// start runs an attempt, which readyLocked has prepared, on an idle goroutine or a new one. A new goroutine
// begins with a small stack, which takes longer to grow than a small task takes to run.
func (w *Worker) start(a *attempt) {
	select {
	case w.handover <- a:
	default:
		w.wg.Add(1)
		go w.runAll(a)
	}
}

// runAll runs a, and then queued attempts. If no other goroutine is idle, it then waits for more from start.
func (w *Worker) runAll(a *attempt) {
	isAbandoned := false // AbandonFunctions has removed this goroutine from Worker.wg
	defer func() {
		if a != nil { // the runner has ended this goroutine (runtime.Goexit), so another one continues
			outcome := &tasks.Outcome{Code: tasks.Panic, Text: "panic: the function ended its goroutine", Started: time.Now()}
			w.start(w.finish(a, outcome))
			isAbandoned = a.isAbandoned
		}
		if !isAbandoned {
			w.wg.Done()
		}
	}()

	var forRunner runnerView
	for a != nil {
		next := w.run(a, &forRunner)
		isAbandoned = a.isAbandoned

		a = next
		if a == nil && !isAbandoned {
			forRunner = runnerView{} // so that the task does not stay in memory
			a = w.awaitHandover()
		}
	}
}

// awaitHandover makes the calling goroutine the idle one, and returns the next attempt from start. It
// returns nil at once if another goroutine is idle, and after Close.
func (w *Worker) awaitHandover() (a *attempt) {
	if first := w.hasIdle.CompareAndSwap(false, true); !first {
		return nil
	}

	select {
	case a = <-w.handover:
	case <-w.quit:
	}
	w.hasIdle.Store(false)
	return a
}

// ended is the cause with which an attempt's context is cancelled after its runner has returned.
var ended error = &tasks.StopError{Reason: tasks.StopSuperfluous}

// run runs an attempt and reports its outcome. It returns the next attempt to run, or nil.
// forRunner is the memory in which the attempt is passed to the runner, and is reused by the next
// call on this goroutine.
func (w *Worker) run(a *attempt, forRunner *runnerView) *attempt {
	a.hasGoroutine.Store(true)
	a.ctx.attempt = a
	defer a.ctx.stop(ended)

	timeout := w.withinMaxRun(a.timeout)
	started := time.Now()
	if hasDescriptors := w.takeDescriptors(a); !hasDescriptors || a.mayNeedPreparation() {
		o := w.runPrepared(a, forRunner, timeout, hasDescriptors)
		noteStart(&o, started, a.preparation.setupTime)
		return w.finish(a, &o)
	}

	if timeout > 0 {
		a.ctx.deadline = started.Add(timeout)
		a.ctx.timeout = timeout
		timer := time.AfterFunc(timeout, func() { a.timeUp(timeout) })
		defer timer.Stop()
	}

	o := w.callKeeping(&a.ctx, a, forRunner, timeout)
	noteStart(&o, started, 0)
	return w.finish(a, &o)
}

// withinMaxRun applies Config.MaxRun to a time limit. 0 is no limit.
func (w *Worker) withinMaxRun(timeout time.Duration) time.Duration {
	if limit := w.cfg.MaxRun; limit > 0 && (timeout <= 0 || timeout > limit) {
		return limit
	}
	return timeout
}

// callRunner fills view, and calls the runner of the task's kind with it. The runners are below tasks/runner, and an agent
// lists them in agent/internal/host. A panic of the runner fails the attempt.
func (w *Worker) callRunner(ctx context.Context, a *attempt, view *runnerView, timeout time.Duration) (o tasks.Outcome) {
	if int64(a.index) > math.MaxInt {
		text := fmt.Sprintf("the index %d is too large for a system with 32 bits", a.index)
		return tasks.Outcome{Code: tasks.Refused, Fault: tasks.FaultStart, Text: text}
	}

	at := &view.Attempt
	*at = execution.Attempt{
		Task:     view.taskOf(a),
		ID:       a.key.Task,
		Run:      a.run,
		N:        a.key.N,
		Index:    int(a.index),
		Slots:    a.slots,
		Env:      w.cfg.Env,
		Node:     w.cfg.Name,
		Caller:   a.masterName,
		CallerID: a.master,
		Logger:   w.cfg.Slog,
		Stdout:   (*stdout)(a),
		Stderr:   (*stderr)(a),
		Kill:     a.kill,
		Timeout:  timeout,
		IsPinned: w.cfg.IsPinned,
	}
	at.MayDecline = a.terms.MayDecline && !a.hasLiveInput()
	at.IsLast = a.terms.IsLast
	at.SideBySide = a.isSideBySide

	if p := a.preparation; p != nil {
		at.Waiting = p.wait
		if a.asksForInputs() {
			at.HasSpace = a.fetchInputs
		}
		if !a.hasLiveInput() {
			at.Postpone = p.postpone
		}
	}
	if p := a.preparation; p != nil && a.hasEnvironment() {
		at.Preparing = p.report
		at.Entering = p.enter
		at.WatchSetup = p.watchSetup
		at.WatchWait = p.watchWait
	}
	if s := a.task.Setup; s != nil && s.Timeout > 0 {
		at.SetupTimeout = w.withinMaxRun(s.Timeout)
	}

	if a.checkpoints != nil {
		at.Checkpoints = a.checkpoints
	}

	if s := a.share; s != nil {
		at.Slot = s.slot
		at.Env = s.env
		at.MemoryBytes = s.memoryBytes
		at.GPUs = s.gpus
	}

	// Avoid allocating the closure for small functions, which have no files.
	if usesDisk(a.task) {
		at.Open = func(ctx context.Context, c *tasks.Content) (io.ReadCloser, error) { return w.open(ctx, a, c) }
	}

	if a.task.Kind != tasks.Function {
		room := int64(maxInlineOutputs)
		at.Keep = func(path string) (tasks.Content, error) {
			c, err := w.cfg.Keep(path, room/8)
			room -= int64(len(c.Inline))
			return c, err
		}
	}

	if len(a.task.OutputsTemp) > 0 || opaque.ModeOf(a.task).Holds() {
		at.KeepTemp = func(path string) (tasks.Content, error) { return w.keepTemp(ctx, a, path) }
	}

	w.prepareLeftovers(ctx, a, at)

	if a.task.Stdin != nil {
		in, done, err := w.openStdin(ctx, a)
		if err != nil {
			return process.Failure(ctx, fmt.Errorf("standard input: %w", err))
		}
		defer done()
		at.Stdin = in
	}

	if err := w.cfg.CheckDir(a.task); err != nil {
		return tasks.Outcome{Code: tasks.Refused, Fault: tasks.FaultStart, Text: err.Error()}
	}

	defer func() {
		if r := recover(); r != nil {
			w.cfg.log().Error("worker: runner panicked",
				"task", a.key.Task, "kind", a.task.Kind, logs.Quoted("panic", fmt.Sprint(r)), logs.Quoted("stack", debug.Stack()))
			o = tasks.Outcome{Code: tasks.Panic, Text: fmt.Sprintf("panic: %v", r)}
		}
	}()

	if hasDoor(a.task.Kind) {
		ctx = process.WithDoor(ctx, &a.door)
	}

	w.makeRoom(ctx, a, at)
	o = runMasked(ctx, w.cfg.Runners[a.task.Kind], at)
	separateTempDirs(&o)
	w.label(a, o.Outputs)
	w.label(a, o.Temp)
	w.values.add(budget.RunID{Master: a.master, Run: at.Run}, valuesOf(a.task, &o))
	return o
}

// keepTemp stores a temporary output of a program that has ended. It is too late for an ordinary
// stop to matter, so only a kill interrupts it.
func (w *Worker) keepTemp(ctx context.Context, a *attempt, path string) (tasks.Content, error) {
	untilKilled, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	defer cancel(nil)

	kill := a.kill
	go func() {
		select {
		case <-kill:
			cancel(context.Cause(ctx))
		case <-untilKilled.Done():
		}
	}()
	return w.cfg.KeepTemp(untilKilled, path)
}

// label gives the blobs of an outcome's files readable names in the list of cache entries.
func (w *Worker) label(a *attempt, files []tasks.OutputFile) {
	for _, f := range files {
		if isTree := f.Name == "."; isTree {
			f.Name = cmp.Or(strings.Join(a.task.AllOutputs(), ", "), "the changed files")
		}
		if f.Blob != "" && w.cfg.Label != nil {
			w.cfg.Label(f.Blob, phrase.Shorten(f.Name, 80))
		}
	}
}
