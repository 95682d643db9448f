package master

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// A worker prepares the inputs, the setup and the image of an attempt before its program starts. The task has the state
// running and a phase meanwhile, and the step of the preparation is its reason for waiting.

const (
	// maxPreparingShown is how many workers the reason for waiting of a run names.
	maxPreparingShown = 3
	// maxBufferedOutput bounds preparation.output. It is less than wire.Window, so the worker never waits for credit.
	maxBufferedOutput = wire.Window / 2
)

// runEnvironment is the state of a run whose tasks need a preparation. Master.mu guards it.
type runEnvironment struct {
	preparing map[*attempt]struct{}
	ticks     bool // a timer calls watchPreparationsLocked
	shown     bool // the last notice had a step

	failures   map[string]*setupFailure // by id of a worker
	setupTimes map[string]time.Duration // likewise: its longest preparation of the setup and the image

	logs    setupLogs
	retries setupRetries
	delay   setupDelay

	// These have the last lines of outputs of failures.
	shownOutputs  map[string]bool // followers have got it
	storedOutputs map[string]bool // a task has it
}

// preparation is that of one attempt.
type preparation struct {
	wire.Prospect
	taker  *worker    // to which it was asked to move, or nil
	link   *wire.Link // on which it was reported last
	step   string
	since  time.Time
	output []byte // standard error that followers have not got, because it may be that of a failed setup
}

// allocEnvironmentLocked returns the environment of r, and allocates it if it is nil.
func (r *Run) allocEnvironmentLocked() *runEnvironment {
	extra := r.allocExtraLocked()
	if extra.environment == nil {
		extra.environment = &runEnvironment{
			preparing:     map[*attempt]struct{}{},
			failures:      map[string]*setupFailure{},
			setupTimes:    map[string]time.Duration{},
			shownOutputs:  map[string]bool{},
			storedOutputs: map[string]bool{},
			delay:         setupDelay{blocked: map[*task]struct{}{}},
		}
	}
	return extra.environment
}

// environmentLocked returns the environment of r, or nil if no worker has reported anything about it.
func (r *Run) environmentLocked() *runEnvironment {
	if r.extra == nil {
		return nil
	}
	return r.extra.environment
}

// Preparing handles a step in the preparation of an attempt.
func (m *Master) Preparing(l *wire.Link, k wire.Key, report wire.Preparation) {
	m.mu.Lock()
	defer m.scheduleAndUnlock()

	a := m.store.attempt(l, k)
	if a == nil || a.hasRun() || m.closed {
		return
	}
	if report.Step == project.StoringStep { // it follows the program, so it is no preparation
		a.t.noteAwaitedChangesLocked()
		return
	}

	a.begin()
	if report.AwaitsSpace {
		m.sched.SetAsideForSpace(a.seat)
	} else {
		m.sched.SetAside(a.seat, report.Step != "" && report.Phase == tasks.PhasePath)
	}

	p := a.preparation()
	if p != nil && p.link != l { // the worker sends the output again
		p.link = l
		p.output = nil
	}

	since := m.readClockLocked().Add(-report.Age)
	a.seat.StartedAt = min(a.seat.StartedAt, schedule.StampOf(since))
	if report.Step == "" {
		a.noteSetupTime(since)
		a.endPreparation()
		a.seat.StartedAt = schedule.StampOf(since) // the timeout counts from here
		a.prepared = true
		m.sched.Prepared(a.seat)
		a.countStartSoon()
		return
	}

	if p == nil {
		p = a.beginPreparation(l)
		a.setStarting(true)
	}
	p.step = tasks.Line(report.Step)
	p.since = since
	p.Prospect = report.Prospect

	if strings.HasPrefix(p.step, tasks.WholeSnapshotStep) {
		const remedy = "; note: with /dev/fuse, it would download only the files that its tasks read"
		a.t.run.noticeLocked(tasks.WholeSnapshotStep, a.worker().Info.Name+" "+p.step+remedy)
	}
}

// noteSetupTime notes how long the worker has needed for the setup and the image of a, which were ready at a time.
func (a *attempt) noteSetupTime(ready time.Time) {
	if p := a.preparation(); p != nil && p.Phase != tasks.PhaseInputs && p.Phase != tasks.PhasePath {
		times, id := a.t.run.extra.environment.setupTimes, a.worker().ID
		times[id] = max(times[id], ready.Sub(p.since))
	}
}

// preparationPhase returns the phase of the attempt that clients see. Older workers name none, and report only setups and images.
func (t *task) preparationPhase() tasks.Phase {
	a := t.shownAttempt()
	if a == nil || a.preparation() == nil {
		return ""
	}
	return cmp.Or(a.preparation().Phase, tasks.PhaseSetup)
}

// beginPreparation notes that the worker prepares a.
func (a *attempt) beginPreparation(l *wire.Link) *preparation {
	r := a.t.run
	env := r.allocEnvironmentLocked()
	p := &preparation{link: l}
	a.allocExtra().preparation = p
	env.preparing[a] = struct{}{}

	if !env.ticks {
		env.ticks = true
		r.m.after(progressInterval, r.watchPreparationsLocked)
	}

	// The worker knows the deadline only as a timeout, which the preparation postpones.
	if deadline := r.extra.deadline; !deadline.IsZero() {
		r.m.after(time.Until(deadline), func() { a.t.cancel(tasks.StopTimeout) })
	}
	return p
}

// preparation returns the preparation of a, or nil if it has none at the moment.
func (a *attempt) preparation() *preparation {
	if a.extra == nil {
		return nil
	}
	return a.extra.preparation
}

// dropPreparation ends the preparation of a, if it has one, and returns the output that was buffered.
func (a *attempt) dropPreparation() []byte {
	p := a.preparation()
	if p == nil {
		return nil
	}

	p.setTaker(nil)
	a.extra.preparation = nil
	delete(a.t.run.extra.environment.preparing, a)
	return p.output
}

// endPreparation ends the preparation of a, if it has one. Output that was buffered becomes that of the attempt.
func (a *attempt) endPreparation() {
	if buffered := a.dropPreparation(); len(buffered) > 0 {
		a.addOutput(wire.Stderr, buffered)
	}
}

// hasOutput reports whether a has written anything that was not buffered.
func (a *attempt) hasOutput() bool { return a.output != nil && a.output.Received > 0 }

// bufferOutput keeps output from followers while the worker prepares a, and reports whether it has done so. A task for
// one worker shows the output of its setup as its own.
func (a *attempt) bufferOutput(s wire.Stream, b []byte) (buffered bool) {
	p := a.preparation()
	if p == nil || a.t.Bound != nil {
		return false
	}

	if !a.hasOutput() && s == wire.Stderr && len(p.output)+len(b) <= maxBufferedOutput {
		p.output = append(p.output, b...)
		return true
	}

	if len(p.output) > 0 {
		a.addOutput(wire.Stderr, p.output)
		p.output = nil
	}
	return false
}

// timeoutRuns reports whether the clock of a's timeout is known to run, since its start.
func (a *attempt) timeoutRuns() bool {
	return a.preparation() == nil && (a.prepared || !a.t.Class.HasEnvironment())
}

// preparationText describes the preparation of a, which has one, as in "n2 sets up, 40 s: its last line".
func (a *attempt) preparationText() string {
	p := a.preparation()
	text := fmt.Sprintf("%s %s, %d s", a.worker().Info.Name, p.step, time.Since(p.since)/time.Second)

	if line := a.t.run.extra.environment.logs.lastLineOn(p.link); line != "" {
		return text + ": " + line
	}
	return text
}

// preparationsLocked returns how many tasks of r have been prepared for at least minAge, and describes the oldest
// preparation of each worker.
func (r *Run) preparationsLocked(minAge time.Duration) (n int, text string) {
	env := r.environmentLocked()
	if env == nil {
		return 0, ""
	}

	oldest := map[*worker]*attempt{}
	for a := range env.preparing {
		if time.Since(a.preparation().since) < minAge || a.number != a.t.shown {
			continue
		}

		n++
		if other := oldest[a.worker()]; other == nil || comparePreparations(a, other) < 0 {
			oldest[a.worker()] = a
		}
	}

	var parts []string
	for i, a := range slices.SortedFunc(maps.Values(oldest), comparePreparations) {
		if i == maxPreparingShown {
			parts = append(parts, fmt.Sprintf("and %d more", len(oldest)-i))
			break
		}
		parts = append(parts, a.preparationText())
	}
	return n, strings.Join(parts, "; ")
}

// comparePreparations orders attempts by the start of their preparations.
func comparePreparations(a, b *attempt) int {
	return cmp.Or(a.preparation().since.Compare(b.preparation().since), a.t.ID.Compare(b.t.ID))
}

// watchPreparationsLocked shows the preparations of r and moves slow ones. It repeats that while there are any.
func (r *Run) watchPreparationsLocked() {
	r.noticePreparationsLocked()
	r.requestMovesLocked()

	env := r.extra.environment
	env.ticks = len(env.preparing) > 0
	if env.ticks {
		r.m.after(progressInterval, r.watchPreparationsLocked)
	}
}

// noticePreparationsLocked sends followers a notice about the preparations of r.
// It leaves out short ones, which each task has whose environment is in the cache.
func (r *Run) noticePreparationsLocked() {
	env := r.extra.environment
	_, text := r.preparationsLocked(progressInterval / 2)

	if text != "" || env.shown {
		for f := range r.followers {
			f.noticePreparationLocked(text)
		}
	}
	env.shown = text != ""
}

// noticePreparationLocked sends a notice about preparations, if f wants notices. It replaces one that f has not read.
func (f *Follower) noticePreparationLocked(text string) {
	if f.noticeTimer == nil {
		return
	}

	progress := &tasks.Progress{Code: tasks.ProgressPreparation, Detail: text}
	f.notices = slices.DeleteFunc(f.notices, func(n notice) bool { return n.progress.Is(progress.Code) })
	f.notices = append(f.notices, notice{text: tasks.PreparingText + text, progress: progress})
	f.changed.ring()
}

// progressInterval is the time between two notices about the transfer of an input.
const progressInterval = time.Second

// noticeProgressLocked sends the follower a notice about the input that is being transferred, and repeats that
// while the run has inputs and goes on. shown tells whether the last notice described a transfer.
func (f *Follower) noticeProgressLocked(shown bool) {
	if f.closed {
		return
	}

	i := slices.IndexFunc(f.run.tasks, func(t *task) bool { return t.extra != nil && len(t.extra.contents) > 0 })
	if i < 0 {
		return
	}

	text := ""
	for _, c := range f.run.tasks[i].extra.contents {
		text = cmp.Or(text, f.run.m.cfg.Contents.Progress(c))
	}
	if text != "" || shown {
		progress := &tasks.Progress{Code: tasks.ProgressInput, Detail: text}
		f.notices = append(f.notices, notice{text: tasks.ProgressText + text, progress: progress})
		f.changed.ring()
	}

	f.noticeTimer = f.run.m.after(progressInterval, func() { f.noticeProgressLocked(text != "") })
}
