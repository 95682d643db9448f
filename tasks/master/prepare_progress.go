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
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/wire"
)

// Before an attempt's program starts, its worker prepares the inputs, the setup and the image.
// Meanwhile the task is in the running state with a tasks.Phase, and the current step is shown as
// its reason for waiting.
//
// This file tracks the preparation. prepare_setupfailure.go keeps a run away from workers on which
// it fails, and prepare_reassignment.go moves a task away from a worker that prepares it too
// slowly.

const (
	// maxPreparingShown is the number of workers that a run's reason for waiting lists.
	maxPreparingShown = 3
	// maxBufferedOutput bounds preparation.output. It is less than wire.Window, so the worker never waits for credit.
	maxBufferedOutput = wire.Window / 2
)

// runEnvironment tracks how workers prepare the inputs, setups and images of a run's tasks.
// Master.mu guards it.
type runEnvironment struct {
	preparing map[*attempt]struct{}
	ticks     bool // a timer calls watchPreparationsLocked
	shown     bool // the last notice to followers showed a step

	failures   map[string]*setupFailure // by worker id
	setupTimes map[string]time.Duration // by worker id, the longest time it took to prepare the setup and image

	logs    setupLogs
	retries setupRetries
	delay   setupDelay

	// These identify the outputs of failed setups by their last lines.
	shownOutputs  map[string]bool // outputs that followers have received
	storedOutputs map[string]bool // outputs that are stored in a task's result

	awaited *setupFailure // set while a detached run waits to ask its workers for its environment again
}

// preparation tracks a worker's progress in preparing one attempt.
type preparation struct {
	wire.Prospect
	taker  *worker    // the worker to which the attempt was asked to move, or nil
	link   *wire.Link // the link on which it was last reported
	step   string
	since  time.Time
	output []byte // standard error withheld from followers, because it may come from a failed setup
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
	if report.Step == project.StoringStep { // this step comes after the program, so it isn't a preparation
		a.t.noteAwaitedChangesLocked()
		return
	}

	a.begin()
	awaitsPath := report.Step != "" && report.Phase == tasks.PhasePath
	m.sched.SetAside(a.seat, awaitsPath)
	if awaitsPath {
		a.t.run.noticeLocked("turns "+a.worker().ID, a.worker().Info.Name+" "+report.Step)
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
	p.step = phrase.Line(report.Step)
	p.since = since
	p.Prospect = report.Prospect

	if strings.HasPrefix(p.step, phrase.WholeSnapshotStep) {
		const remedy = "; note: with /dev/fuse, it would download only the files that its tasks read"
		a.t.run.noticeLocked(phrase.WholeSnapshotStep, a.worker().Info.Name+" "+p.step+remedy)
	}
}

// noteSetupTime records how long the worker took to prepare the setup and image of a. ready is when
// it finished.
func (a *attempt) noteSetupTime(ready time.Time) {
	if p := a.preparation(); p != nil && p.Phase != tasks.PhaseInputs && p.Phase != tasks.PhasePath {
		times, id := a.t.run.extra.environment.setupTimes, a.worker().ID
		times[id] = max(times[id], ready.Sub(p.since))
	}
}

// preparationPhase returns what the shown attempt of t is waiting for on its worker, or "". Older
// workers send no phase and only report setups and images, so the default is PhaseSetup.
func (t *task) preparationPhase() tasks.Phase {
	a := t.shownAttempt()
	if a == nil || a.preparation() == nil {
		return ""
	}
	return cmp.Or(a.preparation().Phase, tasks.PhaseSetup)
}

// beginPreparation records that the worker has started to prepare a.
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

	// Enforce the deadline here. The worker only knows it as a timeout, which doesn't run during
	// the preparation.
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

// endPreparation ends the preparation of a, if any, and adds the buffered output to the attempt's
// normal output.
func (a *attempt) endPreparation() {
	if buffered := a.dropPreparation(); len(buffered) > 0 {
		a.addOutput(wire.Stderr, buffered)
	}
}

// hasOutput reports whether a has written anything that was not buffered.
func (a *attempt) hasOutput() bool { return a.output != nil && a.output.Received > 0 }

// bufferOutput withholds output from followers while the worker is preparing a, and reports whether
// it did. It never does so for a task that is bound to one worker, which shows its setup's output
// as its own.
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

// timeoutRuns reports whether the timeout of a is known to be counting, which it doesn't during a
// preparation.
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

// preparationsLocked returns how many tasks of r have been in preparation for at least minAge, and
// describes the oldest preparation on each worker.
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

// watchPreparationsLocked reports the preparations of r to followers, and moves slow ones to other
// workers. It reschedules itself while any are left.
func (r *Run) watchPreparationsLocked() {
	r.noticePreparationsLocked()
	r.requestMovesLocked()

	env := r.extra.environment
	env.ticks = len(env.preparing) > 0
	if env.ticks {
		r.m.after(progressInterval, r.watchPreparationsLocked)
	}
}

// noticePreparationsLocked sends followers a notice about the preparations of r. It skips short
// preparations, because even a task whose environment is cached has one.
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
	f.notices = append(f.notices, notice{text: phrase.PreparingText + text, progress: progress})
	f.changed.ring()
}

// progressInterval is the time between two notices about the transfer of an input.
const progressInterval = time.Second

// noticeProgressLocked sends f a notice about the input that is being uploaded. It reschedules
// itself while the run has unfinished tasks with inputs. shown says whether the previous notice
// described an upload.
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
		f.notices = append(f.notices, notice{text: phrase.ProgressText + text, progress: progress})
		f.changed.ring()
	}

	f.noticeTimer = f.run.m.after(progressInterval, func() { f.noticeProgressLocked(text != "") })
}
