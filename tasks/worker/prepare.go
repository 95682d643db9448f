package worker

import (
	"cmp"
	"context"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/wire"
)

// preparation tracks what an attempt does before its program starts: the steps that its runner
// reports, and the waits for its inputs (prepare_inputwait.go). This time does not count against
// the timeout. Worker.mu guards all fields that aren't constant.
type preparation struct {
	a       *attempt      // constant
	timeout time.Duration // constant; 0 means no timeout

	phase   tasks.Phase // the phase to which the current step belongs
	step    string      // what the runner is doing, or "" if it reports no step
	receipt *receipt    // set while inputs are downloaded; reported instead of step
	since   time.Time   // when the steps began or, if step is "", when they ended; zero before any
	timer   *time.Timer // stops the attempt after the timeout; nil while the clock is halted

	entered   time.Time     // when the phase began
	setupTime time.Duration // constant after the runner has returned

	postponed  *postponement // set if the runner's last call postponed the attempt; owned by its goroutine
	isWaiting  bool          // step describes a wait (see wait); only the runner's goroutine changes it
	beforeWait string        // the step that continues after the wait

	waitReason func() string // see execution.Attempt.WatchWait; may be nil

	feeds       []*setupFeed    // the output feeds of the setups for which it has waited
	hasReported bool            // the runner has called report
	finished    bool            // the runner has returned
	received    map[string]bool // hashes of finished downloads, which the runner may have moved out of the cache
}

func (a *attempt) hasEnvironment() bool { return a.task.Setup != nil || a.task.Image != nil }

// mayNeedPreparation reports whether the program of a may have to wait for something before it
// starts. It is false for a function whose caller is waiting, because the caller's deadline
// includes the time to fetch the arguments.
func (a *attempt) mayNeedPreparation() bool {
	t := a.task
	if t.Kind == tasks.Function {
		return t.Content != nil && !t.Awaited
	}
	return a.hasEnvironment() || t.Checkpoint != nil || t.Project != nil || len(inputsOf(t)) > 0
}

// runPrepared calls the runner of an attempt that may need a preparation. The context of a program has no deadline,
// because the end of the timeout is not known before the program starts.
func (w *Worker) runPrepared(a *attempt, forRunner *runnerView, timeout time.Duration, hasDescriptors bool) tasks.Outcome {
	p := &preparation{a: a, timeout: timeout, phase: tasks.PhaseInputs}

	w.mu.Lock()
	a.preparation = p
	p.startClockLocked()
	w.mu.Unlock()

	var err error
	if !hasDescriptors {
		err = w.awaitDescriptors(&a.ctx, a)
	}

	var o tasks.Outcome
	switch {
	case err != nil:
		o = process.Failure(&a.ctx, err)
	case a.task.Kind == tasks.Function && timeout > 0:
		o = w.callAfterArguments(a, forRunner, timeout)
	default:
		o = w.callPostponing(a, func() tasks.Outcome { return w.callKeeping(&a.ctx, a, forRunner, timeout) })
	}

	p.finish(&o)
	return o
}

// callAfterArguments fetches a function's arguments and then calls the runner. The function's
// context must have a deadline, and the timeout only begins once the arguments are there.
func (w *Worker) callAfterArguments(a *attempt, forRunner *runnerView, timeout time.Duration) tasks.Outcome {
	if c := a.task.Content; c.Size <= tasks.MaxLargeValueBytes { // the runner rejects larger ones
		arguments, err := w.open(&a.ctx, a, c)
		if err != nil {
			return process.Failure(&a.ctx, err)
		}
		defer arguments.Close()
	}

	ctx, cancel := context.WithTimeoutCause(&a.ctx, timeout, &tasks.StopError{Reason: tasks.StopTimeout, After: timeout})
	defer cancel()

	// Stop the preparation's timer, which would end ctx a moment earlier, and with
	// context.Canceled.
	w.mu.Lock()
	a.preparation.haltClockLocked()
	w.mu.Unlock()

	stop := context.AfterFunc(ctx, func() { a.timeUp(timeout) })
	defer stop()
	return w.callKeeping(ctx, a, forRunner, timeout)
}

// finish stops the timers when the runner has returned, and completes its outcome.
func (p *preparation) finish(o *tasks.Outcome) {
	a := p.a
	a.w.mu.Lock()
	defer a.w.mu.Unlock()

	p.finished = true
	p.dropReceiptLocked()
	p.haltClockLocked()
	a.w.speed.send(a.link)

	if isUnfinished := p.step != "" && o.Started.IsZero(); isUnfinished {
		o.Cost = &tasks.Cost{StartsEarly: true}
		if p.phase == tasks.PhaseSetup {
			p.setupTime = time.Since(p.entered)
		}
	}
	if p.step == "" && o.Started.Before(p.since) {
		o.Started = p.since
	}
	if a.stop.cause == byMove && o.Code != tasks.OK {
		a.w.markMoved(o)
	}
}

// enter records that the preparation has entered a new phase. It implements execution.Attempt.Entering.
func (p *preparation) enter(phase tasks.Phase) {
	p.a.w.mu.Lock()
	defer p.a.w.mu.Unlock()
	p.phase = phase
	p.entered = time.Now()
}

// watchWait registers a function that says what the program is waiting for. It implements
// execution.Attempt.WatchWait.
func (p *preparation) watchWait(read func() string) {
	p.a.w.mu.Lock()
	defer p.a.w.mu.Unlock()
	p.waitReason = read
}

// report tells the master which step the runner is working on, and suspends the timeout. An empty
// step ends the preparation and starts the timeout. It implements execution.Attempt.Preparing.
func (p *preparation) report(step string) {
	a := p.a
	a.w.mu.Lock()
	defer a.w.mu.Unlock()

	isRepeated := step == p.step && p.hasReported
	if a.phase != wire.Running || a.stop.cause == byMove || isRepeated {
		return
	}

	if step == "" || p.step == "" {
		p.since = time.Now()
	}
	if step == "" && p.phase == tasks.PhaseSetup {
		p.setupTime = time.Since(p.entered)
	}

	p.step = step
	p.hasReported = true
	p.dropReceiptLocked()

	p.haltClockLocked()
	if step == "" {
		p.startClockLocked()
	}

	p.sendLocked(a.link)
}

// wait reports step as something that the runner is waiting for. An empty step ends the wait, and
// restores the previous step. It implements execution.Attempt.Waiting, and only the runner's goroutine
// calls it.
func (p *preparation) wait(step string) {
	if step == "" && !p.isWaiting {
		return
	}

	p.a.w.mu.Lock()
	if !p.isWaiting {
		p.beforeWait = p.step
	}
	p.isWaiting = step != ""
	p.a.w.mu.Unlock()

	p.report(cmp.Or(step, p.beforeWait))
}

// sendAgeLocked tells the master how long a has been preparing or running, because the master may
// have restarted.
func (a *attempt) sendAgeLocked(l *wire.Link) {
	switch p := a.preparation; {
	case p != nil && (p.receipt != nil || !p.since.IsZero()):
		p.sendLocked(l)
	case a.phase == wire.Running && !a.began.IsZero() && !a.hasEnvironment():
		l.SendPreparing(a.key, wire.Preparation{Age: time.Since(a.began)})
	}
}

// sendLocked sends the state of a preparation that has begun. l may be nil.
func (p *preparation) sendLocked(l *wire.Link) {
	if l == nil {
		return
	}

	report := wire.Preparation{Step: p.step, Age: time.Since(p.since)}
	switch {
	case p.receipt != nil:
		report = p.receipt.describeLocked()
		p.receipt.shown = true
	case p.step != "":
		report.Phase = p.phase
	}

	report.Movable = !p.a.hasLiveInput()
	l.SendPreparing(p.a.key, report)
}

func (p *preparation) startClockLocked() {
	if p.timeout > 0 {
		p.timer = time.AfterFunc(p.timeout, func() { p.a.timeUp(p.timeout) })
	}
}

func (p *preparation) haltClockLocked() {
	if p.timer != nil {
		p.timer.Stop()
		p.timer = nil
	}
}
