package master

import (
	"cmp"
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/wire"
)

// cancel stops t and all its open attempts. There will be no other attempt.
func (t *task) cancel(r tasks.StopReason) {
	if t.state().Final() || t.repeatsStop(r) {
		return
	}

	t.setStop(r, false)
	switch {
	case t.phase == life.Ending:
		return
	case t.open == nil:
		t.end(tasks.StateCancelled, &life.NeverStarted)
		return
	}

	t.run.attempts.stopped(t)
	t.withdrawEntry()
	for a := range t.attempts {
		if a.isOpen() && !t.hasEnded() { // the end of one attempt may have ended the task
			a.stop(r)
		}
	}
}

// setStop records that t must not get another attempt. If dropped is set, attempts that have
// already started may finish.
func (t *task) setStop(r tasks.StopReason, dropped bool) {
	t.Stop = r
	t.dropped = dropped
	for a := range t.attempts {
		a.seat.Stop = r
	}
}

// stop asks the worker to stop a. It ends a at once if the worker is away, unless its changes
// to a project are worth waiting for.
func (a *attempt) stop(r tasks.StopReason) {
	switch w := a.worker(); {
	case a.hasFailed():
	case a.fetches(): // its result counts if its files have arrived
		if a.stopEndsFetch() {
			a.extra.stopFetch()
		}
	case w.link != nil:
		w.link.SendCancel(a.key(), r)
	case a.mayReturnChanges(): // the worker is told when it reconnects
	case w.away():
		w.noteUnconfirmedStop()
		a.expectLateCopies()
		text := fmt.Sprintf("cancelled, but worker %q is unreachable and may still be running it", w.Info.Name)
		a.finish(life.Abandon(&tasks.Outcome{Code: tasks.Cancelled, Text: text}, a.facts()))
	}
}

// sendStop asks w to stop an attempt that the master is closing. If the request is lost, the
// attempt is stopped when w reconnects.
func (w *worker) sendStop(k wire.Key, r tasks.StopReason) {
	w.noteUnconfirmedStop()
	if w.link != nil {
		w.link.SendCancel(k, r)
	}
}

// noteUnconfirmedStop records that w may still be running an attempt that the master has closed.
// The master keeps dialling w until it has been able to tell it.
func (w *worker) noteUnconfirmedStop() { w.unconfirmedStop = time.Now() }

// awaitsStop reports whether w should be dialled, to tell it to stop a closed attempt. A failed
// worker is only dialled once it is back in the pool.
func (w *worker) awaitsStop() bool { return !w.unconfirmedStop.IsZero() && w.Listed }

// unstartedAttempts adds the attempts of t that may still be queued on a connected worker to keys,
// grouped by link.
func (t *task) unstartedAttempts(keys map[*wire.Link][]wire.Key) {
	for a := range t.attempts {
		if l := a.worker().link; l != nil && a.mayWait() {
			keys[l] = append(keys[l], a.key())
		}
	}
}

// A cancelled task may save its state during its grace period. Only tasks.StopKill shortens that
// period, or abandons the saved files.

const (
	// usualGrace is the workers' default grace period, for tasks whose options don't set one.
	usualGrace = 5 * time.Second
	// reconnectTime is how long a worker may take to reconnect after the grace of a task.
	reconnectTime = 10 * time.Second
)

// repeatsStop reports whether a request to stop t adds nothing to an earlier one. The master does
// not pass such a request on.
func (t *task) repeatsStop(r tasks.StopReason) bool {
	return t.stopping() && t.open != nil && r != tasks.StopKill
}

// stopEndsFetch reports whether cancelling the task should also cancel the download of a's files.
func (a *attempt) stopEndsFetch() bool { return a.t.Stop == tasks.StopKill || !a.extra.fetchesSaved }

// The results of cancelled tasks record the first user who cancelled them.

// noteCancellerLocked records that a user is about to cancel r. by is that user, or empty if
// unknown.
func (r *Run) noteCancellerLocked(by string) {
	if by == "" || r.hasEndedLocked() {
		return
	}

	e := r.allocExtraLocked()
	if r.phase != life.RunHalting { // otherwise the master stopped the run first
		e.cancelledBy = cmp.Or(e.cancelledBy, by)
	}
}

// noteCanceller records that a user is about to cancel only the task t. by is that user, or empty
// if unknown.
func (t *task) noteCanceller(by string) {
	if by != "" && !t.state().Final() && t.cancelledBy() == "" {
		t.allocExtra().cancelledBy = by
	}
}

// cancelledBy returns the user who has cancelled t or its run, or "".
func (t *task) cancelledBy() string {
	switch {
	case t.extra != nil && t.extra.cancelledBy != "":
		return t.extra.cancelledBy
	case t.run.extra != nil:
		return t.run.extra.cancelledBy
	}
	return ""
}

// Cancel stops the tasks of the run that have not ended.
func (r *Run) Cancel(reason tasks.StopReason) {
	r.m.mu.Lock()
	defer r.m.scheduleAndUnlock()
	r.cancelLocked(reason)
}

// Cancel stops a task or all tasks of a run, and returns how many. The error is ErrUnknown if there is
// neither.
func (m *Master) Cancel(id tasks.ID, reason tasks.StopReason) (int, error) {
	return m.CancelAs("", id, reason)
}

// cancelLocked stops the tasks that have not ended, and returns how many. A batch is sealed.
func (r *Run) cancelLocked(reason tasks.StopReason) int {
	n := r.set.stop()
	return n + r.m.cancelAllLocked(r.tasksLocked(), reason)
}

// CancelAs is like Cancel, but the results record who cancelled the tasks. by is that user.
func (m *Master) CancelAs(by string, id tasks.ID, reason tasks.StopReason) (int, error) {
	r, only, err := m.find(id)
	if err != nil {
		return 0, err
	}

	m.mu.Lock()
	ts := r.selectLocked(only)
	n := 0
	if r.id == id {
		r.noteCancellerLocked(by)
		n = r.cancelLocked(reason)
	} else {
		ts[0].noteCanceller(by)
		n = m.cancelAllLocked(ts, reason)
	}

	m.scheduleAndUnlock()
	m.syncJournal() // the cancellation must survive a restart

	for _, t := range ts {
		m.cfg.History.Add(history.Event{Name: history.CancelledTold, Task: t.ID})
	}
	return n, nil
}

// cancelAllLocked stops those of ts that have not ended, and returns how many.
func (m *Master) cancelAllLocked(ts []*task, reason tasks.StopReason) int {
	n := 0
	for _, t := range ts {
		if t.state().Final() {
			continue
		}

		n++
		m.cfg.History.Add(history.Event{Name: history.Cancel, Task: t.ID})
		t.cancel(reason)
	}
	return n
}
