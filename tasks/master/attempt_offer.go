package master

import (
	"bytes"
	"cmp"
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/wire"
)

// scheduleAndUnlock carries out the scheduler's pending decisions, and then releases the lock.
func (m *Master) scheduleAndUnlock() {
	defer m.mu.Unlock()
	m.scheduleLocked()
}

// scheduleLocked carries out the decisions that the scheduler makes in response to the latest
// changes.
func (m *Master) scheduleLocked() {
	// A caller that has just read the clock leaves the time in m.now, which saves a second reading.
	now := m.now
	m.now = time.Time{}
	if m.closed {
		return
	}

	// Tasks with shared limits are admitted one at a time, so that each sees how much of the limit
	// the previous one used.
	for m.sched.Due() || m.admitLocked() {
		if now.IsZero() {
			now = time.Now()
		}
		m.runActionsLocked(now)
	}
}

func (m *Master) runActionsLocked(now time.Time) {
	for a := range m.sched.Actions(now) {
		w := ownerOf(a.Worker)
		switch a.Kind {
		case schedule.Assign:
			if t := taskOf(a.Task); t.hasLimits() && !t.takeLimits(w) {
				continue
			}

			// Without a usable link the task stays assigned, and worker.offerAssigned offers it later.
			if w.link == nil {
				w.dialFor(taskOf(a.Task).run)
			} else if !w.reattaching {
				taskOf(a.Task).offer()
			}
		case schedule.Recall:
			w.link.SendRecall(keysIn(a.Tasks))
		case schedule.Announce:
			taskOf(a.Task).announce(w)
		case schedule.Withdraw:
			taskOf(a.Task).withdraw(w)
		case schedule.Refuse:
			text := fmt.Sprintf("worker %q can no longer run the task (%s)", w.Info.Name, cmp.Or(a.Task.Class.LacksEnvironment(a.Worker), a.Task.Class.TooLarge(a.Worker)))
			if slots := taskOf(a.Task).options().Slots; slots > w.Info.Slots {
				text = fmt.Sprintf("worker %q now has only %d %s, but the task needs %d", w.Info.Name, w.Info.Slots, phrase.Plural(w.Info.Slots, "slot", "slots"), slots)
			}
			taskOf(a.Task).failUnscheduled(tasks.Refused, text)
		case schedule.GiveUp:
			taskOf(a.Task).giveUp(w)
		case schedule.AllBarred:
			taskOf(a.Task).retrySetup()
		case schedule.KeptHere:
			taskOf(a.Task).noteKeptHere(w, a.Why)
		case schedule.Limit:
			m.cfg.log().Warn("tasks: worker fails what others can run",
				"worker", w.Info.Name, logs.Quoted("program", a.Program), logs.Quoted("cause", a.Text))
			for _, t := range a.Tasks {
				taskOf(t).run.noticeLocked(w.ID+a.Program, a.Text)
			}
		case schedule.Lift:
			m.cfg.log().Info("tasks: worker gets all tasks of a program again", "worker", w.Info.Name, logs.Quoted("program", a.Program))
		case schedule.Wait:
			m.after(a.For, w.resume)
		case schedule.Match:
			m.roster.changed.ring()
		case schedule.Forget:
			w.forget()
		}
	}
}

// keysIn returns the keys of the open attempts in seats.
func keysIn(seats []*schedule.Task) (keys []wire.Key) {
	for _, seat := range seats {
		if a := attemptIn(seat); a != nil {
			keys = append(keys, a.key())
		}
	}
	return keys
}

// offer makes a new attempt of t on its worker. If t continues after a restart of this agent, the attempt goes into the
// journal first, so that the restarted master knows which worker may run it. A rejoinable batch may record a first attempt
// later (journal_lateattempts.go).
func (t *task) offer() {
	if t.distrusts(t.Worker, ownerOf(t.Worker).link) {
		t.leaveUntrusted()
		return
	}

	if t.open == nil {
		if b := t.blockerBeforeOffer(); b != nil {
			t.block(b)
			return
		}
	}
	if t.isQuarantined() { // a further attempt can't be blocked, so it stays assigned until Resume
		return
	}

	t.attempt++
	if t.open == nil {
		t.showOutput(t.attempt, nil)
	}

	t.run.attempts.record(t, schedule.Recording, (*task).sendOffer)
}

// sendOffer sends the newest attempt of t to its worker, where Worker.Offer in package worker
// receives it.
func (t *task) sendOffer() {
	w, opt := ownerOf(t.Worker), t.options()
	if w.link == nil { // the link broke in the meantime, and the worker is being redialled
		t.run.m.sched.Advance(&t.Task, schedule.Assigned)
		return
	}
	if t.distrusts(&w.Worker, w.link) { // the link was replaced in the meantime
		t.leaveUntrusted()
		return
	}

	if failure := t.checkVersions(t.attempt); failure != nil {
		t.failEntry(tasks.StateFailed, failure)
		return
	}

	spec, err := t.offeredSpec()
	if err == nil {
		spec, err = t.withCheckpoint(spec)
	}
	if err != nil {
		t.failUnscheduled(tasks.BadInput, err.Error())
		return
	}

	t.run.m.sched.Advance(&t.Task, schedule.Offered)
	if !opt.AtMostOnce() {
		t.starts++ // from here on it may start
	}
	t.run.m.stats.Attempts++

	a := t.openAttempt(t.attempt)
	if t.run.resumes {
		a.sentAt = schedule.StampOf(time.Now())
	}
	if !a.hasRivals() {
		a.show()
	}
	if opt.Hedge {
		t.run.startHedgingLocked()
	}

	if filesOf(&t.Task) != nil {
		w.askInventory()
	}

	terms := t.terms()
	terms.MayDecline = t.mayDecline(w)
	a.leased = terms.Lease > 0

	a.addOffered(spec)
	t.run.noteOfferLocked(w)
	t.noteMoveForProgram(w)
	w.link.SendOffer(&wire.Offer{
		Key:        a.key(),
		Run:        t.run.id,
		Index:      t.index,
		Slots:      uint32(opt.Slots),
		Priority:   int16(t.run.Priority()),
		Timeout:    t.timeout(),
		AtMostOnce: opt.AtMostOnce(),
		Durable:    t.run.resumes,
		Spec:       spec,
		Terms:      terms,
	})
}

// addOffered records the offer of a in the history. It first records the silent attempts that made
// the offer necessary.
func (a *attempt) addOffered(spec []byte) {
	t := a.t
	h := t.run.m.cfg.History
	if !h.On() {
		return
	}

	for rival := range t.attempts {
		if rival != a && !rival.worker().answers() {
			rival.addHistory(history.Silent)
		}
	}

	e := history.Event{Name: history.Offered, Task: t.ID, N: a.number, Worker: a.worker().ID}
	if !bytes.Equal(spec, t.Spec) {
		e.Spec = history.HashBytes(spec)
	}
	h.Add(e)
}

// timeout returns the time limit for an attempt that is sent now, or 0 if there is none.
func (t *task) timeout() time.Duration {
	r := t.run
	d := t.options().Timeout
	if r.extra != nil && !r.extra.deadline.IsZero() {
		left := max(time.Until(r.extra.deadline), 1)
		if d == 0 || left < d {
			d = left
		}
	}
	return d
}

// Load handles a worker's report of its load, which includes the tasks of other masters.
func (m *Master) Load(l *wire.Link, ld wire.Load) {
	m.mu.Lock()
	defer m.scheduleAndUnlock()

	w := m.roster.workers[l.Peer().Node]
	if w == nil || w.link != l {
		return
	}

	all := int(ld.Busy + ld.Queued)
	if ld.Queued > 0 { // a queued task may need several slots
		all = max(all, w.Info.Slots+1)
	}

	w.setDraining(ld.Draining)
	w.setUnavailable(ld.Unavailable)
	m.sched.Report(&w.Worker, all, time.Now())
}

// GivenBack handles attempts that a worker returns without having started them.
func (m *Master) GivenBack(l *wire.Link, ks []wire.Key) {
	m.mu.Lock()
	defer m.scheduleAndUnlock()

	for _, k := range ks {
		a := m.store.attempt(l, k)
		if a == nil || !a.mayWait() {
			continue
		}

		m.stats.Recalled++
		a.addHistory(history.GivenBack)
		a.finish(life.AfterReturn(a.facts()))
	}

	if w := m.roster.workers[l.Peer().Node]; w != nil {
		m.sched.Returned(&w.Worker)
	}
}

// terms returns the conditions that are sent with each offer of t, which tell the worker how to
// treat the attempt.
func (t *task) terms() wire.Terms {
	return wire.Terms{
		Stated:   true,
		Forced:   t.Class.Forced(),
		Detached: t.run.isDetachedLocked() && t.run.resumes,
		Batch:    t.run.FromInputs(),
		GiveUp:   t.run.Options.GiveUp,
		Lease:    t.offeredLease(),

		OneAtATime: t.run.FromInputs() && t.run.atOnceLocked() == 1,
		IsLast:     int(t.retries) >= t.options().Retry,
	}
}
