package master

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// A worker prepares an attempt with a setup or an image before its program starts. The task counts as running
// meanwhile, and the step of the preparation is its reason for waiting.

const (
	// maxPreparingShown is how many workers the reason for waiting of a run names.
	maxPreparingShown = 3
	// maxHeldOutput bounds preparation.output. It is less than wire.Window, so the worker never waits for credit.
	maxHeldOutput = wire.Window / 2
)

// runEnvironment is the state of a run whose tasks have a setup or an image. Master.mu guards it.
type runEnvironment struct {
	preparing map[*task]*preparation // may have attempts that are over, see task.preparation
	ticks     bool                   // a timer calls noticePreparationsLocked
	shown     bool                   // the last notice had a step

	failures map[string]*setupFailure // by id of a worker

	// These have the last lines of outputs of failures.
	shownOutputs  map[string]bool // followers have got it
	storedOutputs map[string]bool // a task has it
}

// preparation is that of one attempt.
type preparation struct {
	attempt uint32
	link    *wire.Link // on which it was reported last
	step    string
	since   time.Time
	output  []byte // standard error that followers have not got, because it may be that of a failed setup
}

// allocEnvironmentLocked returns the environment of r, and allocates it if it is nil.
func (r *Run) allocEnvironmentLocked() *runEnvironment {
	extra := r.allocExtraLocked()
	if extra.environment == nil {
		extra.environment = &runEnvironment{
			preparing:     map[*task]*preparation{},
			failures:      map[string]*setupFailure{},
			shownOutputs:  map[string]bool{},
			storedOutputs: map[string]bool{},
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
	defer m.mu.Unlock()

	t := m.store.attempt(l, k)
	if t == nil || t.Step == schedule.Ending || m.closed {
		return
	}
	if t.Step < schedule.Started {
		t.begin()
	}

	p := t.preparation()
	if p != nil && p.link != l { // the worker sends the output again
		p.link = l
		p.output = nil
	}

	since := time.Now().Add(-report.Age)
	if report.Step == "" {
		t.endPreparation()
		t.StartedAt = schedule.StampOf(since) // the timeout counts from here
		t.allocExtra().prepared = t.attempt
		m.sched.Prepared(&t.Task)
		return
	}

	if p == nil {
		p = t.beginPreparation(l)
	}
	p.step = tasks.Line(report.Step)
	p.since = since
}

// beginPreparation notes that the worker prepares the current attempt of t.
func (t *task) beginPreparation(l *wire.Link) *preparation {
	r := t.run
	env := r.allocEnvironmentLocked()
	p := &preparation{attempt: t.attempt, link: l}
	env.preparing[t] = p

	if !env.ticks {
		env.ticks = true
		r.m.after(progressInterval, r.noticePreparationsLocked)
	}

	// The worker knows the deadline only as a timeout, which the preparation postpones.
	if deadline := r.extra.deadline; !deadline.IsZero() {
		r.m.after(time.Until(deadline), func() { t.cancel(tasks.StopTimeout) })
	}
	return p
}

// preparation returns the preparation of t's current attempt, or nil if it has none at the moment.
func (t *task) preparation() *preparation {
	env := t.run.environmentLocked()
	if env == nil {
		return nil
	}

	p := env.preparing[t]
	if p == nil || p.attempt != t.attempt || t.Step != schedule.Started {
		return nil
	}
	return p
}

// endPreparation ends the preparation of t, if it has one. Output that was held back becomes that of the attempt.
func (t *task) endPreparation() {
	p := t.preparation()
	if p == nil {
		return
	}

	delete(t.run.extra.environment.preparing, t)
	if len(p.output) > 0 {
		t.addOutput(wire.Stderr, p.output)
	}
}

// holdOutput keeps output from followers while the worker prepares t, and reports whether it has done so. A task for
// one worker shows the output of its setup as its own.
func (t *task) holdOutput(s wire.Stream, b []byte) (held bool) {
	p := t.preparation()
	if p == nil || t.Bound != nil {
		return false
	}

	written := t.currentOutput()
	isFirst := written == nil || written.Received == 0
	if isFirst && s == wire.Stderr && len(p.output)+len(b) <= maxHeldOutput {
		p.output = append(p.output, b...)
		return true
	}

	if len(p.output) > 0 {
		t.addOutput(wire.Stderr, p.output)
		p.output = nil
	}
	return false
}

// timeoutRuns reports whether the clock of t's timeout is known to run, since t.StartedAt.
func (t *task) timeoutRuns() bool {
	if !t.Class.HasEnvironment() {
		return true
	}
	return t.extra != nil && t.extra.prepared == t.attempt && t.preparation() == nil
}

// preparationText describes the preparation of t, which has one, as in "n2 sets up, 40 s".
func (t *task) preparationText() string {
	p := t.preparation()
	return fmt.Sprintf("%s %s, %d s", t.worker().Info.Name, p.step, time.Since(p.since)/time.Second)
}

// preparationsLocked returns how many tasks of r have been prepared for at least minAge, and describes the oldest
// preparation of each worker.
func (r *Run) preparationsLocked(minAge time.Duration) (n int, text string) {
	env := r.environmentLocked()
	if env == nil {
		return 0, ""
	}

	oldest := map[*worker]*task{}
	for t := range env.preparing {
		p := t.preparation()
		if p == nil {
			delete(env.preparing, t)
			continue
		}
		if time.Since(p.since) < minAge {
			continue
		}

		n++
		if other := oldest[t.worker()]; other == nil || comparePreparations(t, other) < 0 {
			oldest[t.worker()] = t
		}
	}

	var parts []string
	for i, t := range slices.SortedFunc(maps.Values(oldest), comparePreparations) {
		if i == maxPreparingShown {
			parts = append(parts, fmt.Sprintf("and %d more", len(oldest)-i))
			break
		}
		parts = append(parts, t.preparationText())
	}
	return n, strings.Join(parts, "; ")
}

// comparePreparations orders tasks by the start of their preparations.
func comparePreparations(a, b *task) int {
	return cmp.Or(a.preparation().since.Compare(b.preparation().since), a.ID.Compare(b.ID))
}

// noticePreparationsLocked sends followers a notice about the preparations of r, and repeats that while there are any.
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

	env.ticks = len(env.preparing) > 0
	if env.ticks {
		r.m.after(progressInterval, r.noticePreparationsLocked)
	}
}

// noticePreparationLocked sends a notice about preparations, if f wants notices. It replaces one that f has not read.
func (f *Follower) noticePreparationLocked(text string) {
	if f.noticeTimer == nil {
		return
	}

	f.notices = slices.DeleteFunc(f.notices, func(n string) bool { return strings.HasPrefix(n, tasks.PreparingText) })
	f.notices = append(f.notices, tasks.PreparingText+text)
	f.changed.ring()
}
