package master

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/internal/reserved"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// Accept handles a worker's acceptance of an offer. If queued is set, the attempt is waiting for
// free slots. Otherwise it has its slots, and an at-most-once attempt now waits for its grant.
func (m *Master) Accept(l *wire.Link, k wire.Key, queued bool) {
	m.mu.Lock()
	defer m.mu.Unlock()

	a := m.store.attempt(l, k)
	if a == nil || m.closed {
		return
	}
	t, seat := a.t, a.seat
	if seat.Step > schedule.Granted || seat.Step == schedule.Granting {
		return
	}

	if seat.Step < schedule.Accepted {
		a.advance(schedule.Accepted)
		a.addHistory(history.Accepted)
	}

	if queued && t.run.onHoldLocked() { // the worker was disconnected when the run was put on hold
		l.SendRecall([]wire.Key{k})
	}
	if queued || !t.run.Options.AtMostOnce() {
		return
	}
	if t.Stop != 0 {
		l.SendCancel(k, t.Stop)
		return
	}

	if seat.Step == schedule.Granted { // the grant was lost with its link, or has only reached the journal
		a.addHistory(history.Granted)
		l.SendGrant(k)
		return
	}
	t.run.attempts.record(t, schedule.Granting, (*task).grant)
}

// grant permits the attempt of an at-most-once task to start. Such a task has only one open
// attempt.
func (t *task) grant() {
	a := t.open
	a.advance(schedule.Granted)
	t.starts++
	a.addHistory(history.Granted)
	if l := a.worker().link; l != nil { // otherwise the worker accepts it again on the next link, which repeats the grant
		l.SendGrant(a.key())
	}
}

// Reject handles a worker's refusal, which does not count as an attempt.
func (m *Master) Reject(l *wire.Link, k wire.Key, c tasks.Code, text string) {
	m.mu.Lock()
	defer m.scheduleAndUnlock()

	a := m.store.attempt(l, k)
	if a == nil || !a.mayWait() {
		return
	}

	facts := a.facts()
	facts.HasOtherWorker = a.hasOtherWorker(schedule.Refused)
	a.finish(life.AfterRejection(c, text, facts))
}

// Started handles the start of an attempt.
func (m *Master) Started(l *wire.Link, k wire.Key) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if a := m.store.attempt(l, k); a != nil {
		a.begin()
	}
}

// begin marks a as started. It does nothing if a has already started or finished.
func (a *attempt) begin() {
	if a.seat.Step >= schedule.Started {
		return
	}

	t := a.t
	now := t.run.m.readClockLocked()
	a.started = true
	a.advance(schedule.Started)
	a.seat.StartedAt = schedule.StampOf(now)
	t.StartedAt = cmp.Or(t.StartedAt, a.seat.StartedAt)
	t.run.begun = true
	a.countStartSoon()
	t.showBest()
	t.run.set.refill()
}

// Output handles output of an attempt.
func (m *Master) Output(l *wire.Link, k wire.Key, s wire.Stream, b []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()

	a := m.store.attempt(l, k)
	if a == nil || a.hasRun() {
		return
	}

	a.begin()
	if buffered := a.bufferOutput(s, b); !buffered {
		a.addOutput(s, b)
	}
}

// Result handles the end of an attempt.
func (m *Master) Result(l *wire.Link, k wire.Key, o *tasks.Outcome) {
	m.lockForResults()
	defer m.unlockAndAnswer()

	m.resultLocked(l, k, o)
}

// Results handles several results at once. It is like calling Result for each, but takes the lock
// only once.
func (m *Master) Results(l *wire.Link, burst *wire.Burst) {
	m.lockForResults()
	defer m.unlockAndAnswer()

	for k, o := range burst.Results {
		m.resultLocked(l, k, o)
	}
}

func (m *Master) lockForResults() {
	m.mu.Lock()
	m.handlesResult = true
	m.now = time.Time{} // makes endTimeLocked read the clock again
}

// unlockAndAnswer releases the lock after results, and then wakes the callers that wait for them.
func (m *Master) unlockAndAnswer() {
	m.scheduleLocked()

	answered := append(make([]bell, 0, wire.MaxBurst), m.answered...)
	clear(m.answered)
	m.answered = m.answered[:0]
	m.handlesResult = false
	m.mu.Unlock()

	for _, b := range answered {
		b.ring()
	}
}

func (m *Master) resultLocked(l *wire.Link, k wire.Key, o *tasks.Outcome) {
	t := m.tasks[k.Task]
	if t != nil && m.cfg.History.On() {
		m.cfg.History.Add(history.Event{
			Name:   history.ResultReceived,
			Task:   k.Task,
			N:      k.N,
			Worker: l.Peer().Node,
			Hash:   history.Hash(o),
			Why:    o.Code.String(),
		})
	}

	m.releaseStoppedLocked(k)

	a := t.attemptAt(l, k.N)
	switch {
	case t == nil || t.state().Final():
		m.sendAck(l, k, weigh(o))
	case a == nil || t.phase == life.Ending:
		t.run.attempts.ack(t, l, k, weigh(o))
	case a.hasRun(): // a new link repeated the result during the download, or while the failure is kept
	default:
		a.handleResult(l, o)
	}
}

// handleResult handles the result of a, and acknowledges it unless the worker has to keep it.
func (a *attempt) handleResult(l *wire.Link, o *tasks.Outcome) {
	t := a.t
	if o.Fault == tasks.FaultRestart && t.Stop == 0 {
		a.awaitRestart()
		return
	}

	needsTrust := len(o.Outputs)+len(o.Temp)+len(o.TempDirs) > 0 || t.Class.Kind() == tasks.Python // a Python task's value may be a pickle
	o.TrustedWorker = needsTrust && !hasOnlyToken(l)

	if t.Class.Kind() == tasks.Python {
		opaque.FailIfRaised(o)
	}

	if missesTemp(o) {
		if waits := a.awaitTemp(o); waits {
			t.run.attempts.ack(t, l, a.key(), weigh(o))
			return
		}
	}

	if o.Code == tasks.SetupFailed && t.Stop == 0 && !hasFiles(o) {
		a.handleSetupFailure(o)
		t.run.attempts.ack(t, l, a.key(), weigh(o))
		return
	}

	if t.Stop == 0 && (o.Cause.Is(tasks.CauseNoSpace) || o.Cause.Is(tasks.CauseOvertaken)) {
		a.handleNoSpace(o.Cause)
		t.run.attempts.ack(t, l, a.key(), weigh(o))
		return
	}

	if moved := a.handleMove(o); moved {
		t.run.attempts.ack(t, l, a.key(), weigh(o))
		return
	}

	a.endPreparation()
	t.Class.Observe(o)
	a.seat.Charge(o)
	a.noteInputsHeld(o)
	a.seat.Worker.RTT = l.RTT()

	t.dropUnwantedChangesLocked(o)

	if hasFiles(o) || a.needsTranscript() {
		c := *o
		cloneBytes(&c)
		a.startFetch(l, c)
		return
	}

	if t.run.durable {
		a.free()
	}
	a.handleOutcome(o)
	if !a.hasFailed() {
		t.run.attempts.ack(t, l, a.key(), weigh(o))
	}
}

// sendAck sends an ack at once.
func (m *Master) sendAck(l *wire.Link, k wire.Key, weight int) {
	if m.cfg.History.On() {
		m.cfg.History.Add(history.Event{Name: history.ResultAcked, Task: k.Task, N: k.N, Worker: l.Peer().Node})
	}
	l.SendAck(k, weight)
}

// weigh estimates how many bytes of memory a worker uses to keep o until it is acknowledged.
func weigh(o *tasks.Outcome) int {
	n := 128 + len(o.Text) + len(o.Value)
	for i := range o.Outputs {
		n += 128 + len(o.Outputs[i].Inline)
	}
	return n
}

// cloneBytes replaces the byte slices in o with copies, because the originals point into the link's
// buffer.
func cloneBytes(o *tasks.Outcome) {
	o.Value = bytes.Clone(o.Value)
	o.Outputs = slices.Clone(o.Outputs)
	for i := range o.Outputs {
		o.Outputs[i].Inline = bytes.Clone(o.Outputs[i].Inline)
	}
}

// State handles a worker's report on the attempts that the master asked about. If the worker
// doesn't know an attempt, it either never received it or lost it in a restart.
func (m *Master) State(l *wire.Link, ss []wire.AttemptState) {
	m.mu.Lock()
	defer m.scheduleAndUnlock()

	w := m.roster.workers[l.Peer().Node]
	unknown := errors.New("the worker has no record of it")
	restarted := w != nil && w.reattaching && w.link == l
	if restarted { // the first State on a link is the answer to Reattach
		w.reattaching = false
		unknown = errRestarted
	}

	if w != nil && w.link == l {
		w.answerInquiries(ss)
	}

	for _, s := range ss {
		switch a := m.store.attempt(l, s.Key); {
		case a == nil:
		case s.State != wire.Unknown:
			if restarted {
				a.allocExtra().agentEnded = true
			}
			a.reattach(s)
		case a.hasRun(): // its files may still arrive
			a.allocExtra().forgotten = true
			a.addHistory(history.Reattached)
		case a.extra != nil && a.extra.agentEnded: // the restarted worker only remembered it to deliver its checkpoint
			a.lose(errRestarted)
		case restarted || a.seat.Step >= schedule.Granted:
			a.lose(unknown)
		default:
			a.finish(life.AfterReturn(a.facts()))
		}
	}

	if restarted {
		w.offerAssigned()
	}
	if w != nil {
		m.sched.Wake(&w.Worker)
	}
}

// reattach continues a after its worker has reported it on a new link. The worker then sends
// Accept, Started or Result.
func (a *attempt) reattach(s wire.AttemptState) {
	a.unheard = false
	a.countAgain(s.State)
	a.addHistory(history.Reattached)
	if s.From > 0 && !a.hasRun() {
		a.allocOutput().SkipTo(s.From)
	}

	if s.State == wire.Running {
		a.recallUnstarted()
	}
}

// Holders handles a worker's report of which users' tasks occupy its slots.
func (m *Master) Holders(l *wire.Link, holders []wire.Holder) {
	m.mu.Lock()
	defer m.mu.Unlock()

	w := m.roster.workers[l.Peer().Node]
	if w == nil || w.link != l {
		return
	}

	w.Holders = make([]schedule.Holder, len(holders))
	for i, h := range holders {
		w.Holders[i] = schedule.Holder(h)
	}
}

// Reservations handles a worker's report of which users' tasks have reserved its resources.
func (m *Master) Reservations(l *wire.Link, list reserved.List) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if w := m.roster.workers[l.Peer().Node]; w != nil && w.link == l {
		w.Reservations = list
	}
}

// Dropped handles a gap in the output of a detached attempt. Gaps occur when the attempt writes
// more than its worker can buffer while disconnected.
func (m *Master) Dropped(l *wire.Link, k wire.Key, s wire.Stream, total int64) {
	m.mu.Lock()
	defer m.mu.Unlock()

	a := m.store.attempt(l, k)
	if a == nil || a.hasRun() {
		return
	}

	t := a.t
	if gap := a.allocOutput().Drop(s, total); gap > 0 {
		text := fmt.Sprintf("%s dropped %d bytes from the %s of task %s while it was disconnected", l.Peer().Name, gap, s, t.ID.Short())
		t.run.noticeLocked(text, text)
	}
}
