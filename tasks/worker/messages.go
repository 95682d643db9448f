package worker

import (
	"errors"
	"fmt"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/wire"
	"github.com/scagent/scagent/tasks/worker/internal/prefetch"
)

// attemptOfLocked returns an attempt of the master at the other end of l, or nil. Masters
// cannot control the attempts of others.
func (w *Worker) attemptOfLocked(l *wire.Link, k wire.Key) *attempt {
	if a := w.attempts[k]; a != nil && a.master == l.Peer().Node {
		return a
	}
	return nil
}

// Offer accepts an attempt into a slot or the queue, or rejects it. If the worker has the
// attempt already, it answers with its phase. The reader of the link calls Offer for a single offer frame.
func (w *Worker) Offer(l *wire.Link, o *wire.Offer) {
	w.accept(l, []offered{w.readOffer(l, o)})
}

// Offers handles a burst of offers. Like Offer, it accepts each attempt into a slot or the queue,
// or rejects it.
func (w *Worker) Offers(l *wire.Link, burst *wire.Burst) {
	offers := make([]offered, 0, wire.MaxBurst)
	for o := range burst.Offers {
		offers = append(offers, w.readOffer(l, o))
	}
	w.accept(l, offers)
}

// offered is an attempt that is neither accepted nor rejected yet.
type offered struct {
	attempt *attempt
	err     error // why its task cannot be read or run
}

// readOffer creates the attempt for an offer and decodes its task. This is the part of handling an
// offer that needs no lock.
func (w *Worker) readOffer(l *wire.Link, o *wire.Offer) offered {
	master := l.Peer()
	a := &attempt{
		w:          w,
		key:        o.Key,
		timeout:    o.Timeout,
		atMostOnce: o.AtMostOnce,
		durable:    o.Durable,
		terms:      o.Terms,
		link:       l,
		run:        o.Run,
		index:      o.Index,
		priority:   o.Priority,
		slots:      int(int32(o.Slots)),
		master:     master.Node,
		masterName: master.Name,
	}

	if w.cfg.History.On() {
		a.spec = history.HashBytes(o.Spec)
	}

	// An invalid task is rejected in acceptLocked, which has the lock.
	err := w.decode(a, o.Spec)

	if a.task.Need != "" || a.slots == tasks.NoSlot {
		a.needs = dispatch.NeedsOf(a.task.Need, a.slots)
	}
	a.checkpoints = newCheckpoints(a)
	a.whole = a.slots == tasks.AllSlots

	// A share holds the slot number and the resources. Plain functions use neither, so skip the
	// allocation for them.
	needsShare := a.task.Kind != tasks.Function || a.task.UsesSlot || a.needs != nil
	if needsShare {
		a.share = &share{env: w.cfg.Env}
	}

	return offered{a, err}
}

// accept accepts or rejects offers, and starts those that get slots. It overwrites the list.
func (w *Worker) accept(l *wire.Link, offers []offered) {
	starting := offers[:0]

	w.mu.Lock()
	for _, o := range offers {
		if starts := w.acceptLocked(l, o.attempt, o.err); starts {
			starting = append(starting, o)
		}
	}
	if len(starting) > 0 {
		w.wg.Add(1) // Close waits until start has returned
		defer w.wg.Done()
	}
	w.mu.Unlock()

	for _, o := range starting { // unlocked, because a short task ends almost at once and then needs the lock
		w.start(o.attempt)
	}
}

// acceptLocked accepts or rejects a. err says why its task cannot be read or run. acceptLocked
// reports whether the caller must start a.
func (w *Worker) acceptLocked(l *wire.Link, a *attempt, err error) (starts bool) {
	if known := w.attempts[a.key]; known != nil {
		if known.master == a.master {
			w.replyLocked(known, l)
		} else {
			w.rejectLocked(l, a.key, tasks.Refused, "the attempt belongs to another master")
		}
		return false
	}

	switch {
	case a.whole:
		a.slots = w.cfg.Slots
	case a.slots == tasks.NoSlot:
		a.slots = 0
	case a.slots < 1:
		err = fmt.Errorf("it takes %d slots", a.slots)
	}

	// An attempt with resources always goes through the queue, because only nextLocked checks whether they are free.
	skipsQueue := a.slots <= w.cfg.Slots-w.busy && w.queue.len()+len(w.returning) == 0 && a.needs == nil
	if code, text := w.refusalLocked(a, skipsQueue, err); code != tasks.OK {
		w.rejectLocked(l, a.key, code, text)
		return false
	}

	w.attempts[a.key] = a
	w.queue.accounts.open(a)
	if !skipsQueue {
		a.phase = wire.Queued
		w.queue.push(a)
		w.watchHoldersLocked()
		w.wantInputsLocked(a, prefetch.Queued)
		if w.queue.needy > 0 || a.task.Depth > 0 { // a may fit in slots that are lent, or left free by attempts waiting for resources
			w.startQueuedLocked()
		}
		return false
	}

	starts = w.enterLocked(a)
	w.reportBusyLocked()
	return starts
}

// refusalLocked returns why the worker does not accept a, or OK.
func (w *Worker) refusalLocked(a *attempt, skipsQueue bool, err error) (tasks.Code, string) {
	if check := w.cfg.CheckMaster; check != nil {
		if err := check(a.master); err != nil {
			return tasks.Refused, err.Error()
		}
	}

	unfit := w.unfitLocked(a)
	switch {
	case w.rejectsAllLocked() && !w.hasCallerLocked(a):
		return tasks.Draining, "the worker is draining"
	case w.excludesLocked(a):
		return tasks.Draining, unavailableText
	case unfit != "":
		return tasks.Refused, unfit
	case !skipsQueue && w.queue.len() >= w.cfg.MaxQueued && !w.canBorrowLocked(a):
		return tasks.Busy, fmt.Sprintf("the worker's queue is full (%d waiting)", w.queue.len())
	case err != nil:
		return tasks.Refused, fmt.Sprintf("the worker can't read the task: %v", err)
	case a.task.Checkpoint != nil && a.checkpoints == nil:
		return tasks.Refused, "this worker doesn't save checkpoints"
	}

	if err := w.cfg.Check(a.task); err != nil {
		return tasks.Refused, err.Error()
	}
	if w.cfg.Runners[a.task.Kind] == nil {
		return tasks.Refused, fmt.Sprintf("the worker doesn't run tasks of kind %q", a.task.Kind)
	}
	return tasks.OK, ""
}

// rejectLocked tells a master that its attempt was not accepted.
func (w *Worker) rejectLocked(l *wire.Link, k wire.Key, c tasks.Code, text string) {
	w.stats.rejected[c]++
	w.cfg.History.Add(history.Event{Name: history.Rejected, Task: k.Task, N: k.N, Why: c.String()})
	l.SendReject(k, c, text)
}

// Grant handles the master's permission to start an at-most-once attempt.
func (w *Worker) Grant(l *wire.Link, k wire.Key) {
	w.mu.Lock()
	defer w.mu.Unlock()

	a := w.attemptOfLocked(l, k)
	switch {
	case a == nil || a.phase != wire.AwaitingGrant:
	case w.vacated, w.excludesLocked(a):
		w.declineGrantLocked(l, a)
	default:
		w.readyLocked(a)
		w.start(a)
	}
}

// Window handles the master's acknowledgement of n bytes of output, which lets the attempt write n
// more.
func (w *Worker) Window(l *wire.Link, k wire.Key, n uint32) {
	w.mu.Lock()
	a := w.attemptOfLocked(l, k)
	w.mu.Unlock()
	if a != nil {
		a.out.Load().grant(int(n))
	}
}

// Ack forgets attempts whose outcomes the master has recorded.
func (w *Worker) Ack(l *wire.Link, ks []wire.Key) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, k := range ks {
		if a := w.attemptOfLocked(l, k); a != nil && a.phase == wire.Finished {
			w.dropOldVersionsLocked(a)
			w.forgetLocked(a)
		}
	}
}

// Recall gives attempts back to the master if they are still queued.
func (w *Worker) Recall(l *wire.Link, ks []wire.Key) {
	w.mu.Lock()
	defer w.mu.Unlock()

	var back []wire.Key
	for _, k := range ks {
		if a := w.attemptOfLocked(l, k); a != nil && a.phase == wire.Queued {
			w.dropLocked(a)
			back = append(back, k)
		}
	}
	l.SendGivenBack(back)
}

// Cancel stops an attempt, or removes it if it has not started. In both cases the master gets
// an outcome.
func (w *Worker) Cancel(l *wire.Link, k wire.Key, r tasks.StopReason) {
	w.mu.Lock()
	defer w.mu.Unlock()

	a := w.attemptOfLocked(l, k)
	switch {
	case a == nil:
		l.SendState([]wire.AttemptState{{Key: k, State: wire.Unknown}})
	case a.phase == wire.Queued, a.phase == wire.AwaitingGrant:
		w.dropLocked(a)
		r, _ := wire.NewResult(k, &tasks.Outcome{Code: tasks.Cancelled, Text: "cancelled before it started"}) // too small to fail
		l.SendResult(r)
	default:
		if a.phase == wire.Finished && a.stop.isForWorker() {
			a.stop.add(byCancel, r) // graceLocked depends on the cause
		}
		a.stopLocked(byCancel, r)

		endsReplay := r == tasks.StopKill && a.out.Load().isReplaying()
		if r == tasks.StopSuperfluous || endsReplay {
			a.discardOutput()
		}
		if r == tasks.StopKill {
			a.checkpoints.giveUpLocked()
		}
	}
}

// Reattach handles a master's reconnection, and continues the attempts that it lists in named on
// the new link. It stops and forgets the master's other attempts, but first sends what may still be
// useful: their checkpoints, and the outcome of a finished attempt if the master has, or had, the
// task on disk.
func (w *Worker) Reattach(l *wire.Link, named []wire.Held) {
	w.mu.Lock()
	defer w.mu.Unlock()

	states := make([]wire.AttemptState, len(named))
	wanted := make(map[wire.Key]bool, len(named))
	for i, h := range named {
		wanted[h.Key] = true
		states[i].Key = h.Key
		if a := w.attemptOfLocked(l, h.Key); a != nil && !a.stop.isDropped() {
			states[i].State = a.phase
			states[i].From = a.out.Load().from(h.Received)
		}
	}
	l.SendState(states)

	for _, a := range w.attempts {
		switch {
		case a.master != l.Peer().Node || wanted[a.key]:
		case a.phase == wire.Finished && (a.durable || a.checkpoints.waitsLocked()):
			w.resumeLocked(a, l, wire.Held{})
		default:
			if stays := w.giveUpLocked(a); stays {
				w.resumeLocked(a, l, wire.Held{})
			}
		}
	}

	for _, h := range named {
		if a := w.attemptOfLocked(l, h.Key); a != nil && !a.stop.isDropped() {
			a.checkpoints.dropAfterSuccessLocked()
			w.resumeLocked(a, l, h)
		}
	}
}

// resumeLocked continues an attempt on a new link. h says how much output the master has.
func (w *Worker) resumeLocked(a *attempt, l *wire.Link, h wire.Held) {
	a.link = l
	a.stopExpiry()
	a.sendAgeLocked(l) // before any output
	a.resumeFeedsLocked()
	a.out.Load().resume(l, h)
	a.checkpoints.sendProblemLocked()
	a.checkpoints.sendLocked()
	w.replyLocked(a, l)
}

// replyLocked sends the phase of an attempt to its master. Then it sends the output and the
// outcome that were not sent on l yet.
func (w *Worker) replyLocked(a *attempt, l *wire.Link) {
	switch a.phase {
	case wire.Queued, wire.AwaitingGrant:
		l.SendAccept(a.key, a.phase == wire.Queued)
		return
	case wire.Running:
		l.SendStarted(a.key)
	}

	switch {
	case !a.out.Load().sent():
		w.wg.Go(func() { w.report(a, l) })
	case a.phase == wire.Finished:
		a.sendOutcomeLocked(l)
	}
}

// Serves reports whether this worker has an attempt of a master, or its outcome.
func (w *Worker) Serves(master string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	for _, a := range w.attempts {
		if a.master == master {
			return true
		}
	}
	return false
}

// LinkDown detaches attempts from a link that has ended, and returns their number. They continue.
// The owner of the links must call LinkDown.
func (w *Worker) LinkDown(l *wire.Link) (orphans int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, a := range w.attempts {
		if a.link != l {
			continue
		}
		orphans++
		a.wasOrphaned.Store(true)
		a.fellSilent = errors.Is(l.Err(), wire.ErrSilent)
		a.link = nil
		a.out.Load().detach(l)
		w.expireLocked(a)

		if a.checkpoints.needsRecordLocked() {
			w.wg.Go(a.checkpoints.record)
		}
	}

	w.forgetAnnouncedLocked(l.Peer().Node)
	w.cfg.Budget.EndRunsOf(l.Peer().Node)
	w.values.forget(l.Peer().Node)
	w.changed.Broadcast() // Drain doesn't wait for the files of a disconnected master
	return orphans
}
