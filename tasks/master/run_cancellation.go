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

// setStop notes that t gets no other attempt. With dropped, the attempts that have started may go on.
func (t *task) setStop(r tasks.StopReason, dropped bool) {
	t.Stop = r
	t.dropped = dropped
	for a := range t.attempts {
		a.seat.Stop = r
	}
}

// stop asks the worker to stop a. It ends a at once if the worker is away.
func (a *attempt) stop(r tasks.StopReason) {
	switch w := a.worker(); {
	case a.hasFailed():
	case a.fetches(): // its result counts if its files have arrived
		if a.stopEndsFetch() {
			a.extra.stopFetch()
		}
	case w.link != nil:
		w.link.SendCancel(a.key(), r)
	case w.away():
		w.noteUnconfirmedStop()
		a.expectLateCopies()
		text := fmt.Sprintf("cancelled, but worker %q is unreachable and may still be running it", w.Info.Name)
		a.finish(life.Abandon(&tasks.Outcome{Code: tasks.Cancelled, Text: text}, a.facts()))
	}
}

// sendStop stops an attempt that the master closes. If the request is lost, the next link stops the attempt.
func (w *worker) sendStop(k wire.Key, r tasks.StopReason) {
	w.noteUnconfirmedStop()
	if w.link != nil {
		w.link.SendCancel(k, r)
	}
}

// noteUnconfirmedStop notes that w may still run an attempt that the master has closed. The master dials w until a link
// has told it.
func (w *worker) noteUnconfirmedStop() { w.unconfirmedStop = time.Now() }

// awaitsStop reports whether w should be dialled for an unconfirmed stop. A failed worker is dialled when it is back.
func (w *worker) awaitsStop() bool { return !w.unconfirmedStop.IsZero() && w.Listed }

// unstartedAttempts adds to keys the attempts of t that may wait at a worker with a link.
func (t *task) unstartedAttempts(keys map[*wire.Link][]wire.Key) {
	for a := range t.attempts {
		if l := a.worker().link; l != nil && a.mayWait() {
			keys[l] = append(keys[l], a.key())
		}
	}
}

// A stopped task may save its state during its grace. Only tasks.StopKill shortens that time, or
// gives up the saved files.

const (
	// usualGrace is the grace of a task that has none in its options: the default of workers.
	usualGrace = 5 * time.Second
	// reconnectTime is how long a worker may take to reconnect after the grace of a task.
	reconnectTime = 10 * time.Second
)

// repeatsStop reports whether a request to stop t adds nothing to an earlier one. The master does
// not pass such a request on, because workers of older versions kill the attempt then.
func (t *task) repeatsStop(r tasks.StopReason) bool {
	return t.stopping() && t.open != nil && r != tasks.StopKill
}

// stopEndsFetch reports whether the stop of its task ends the transfer of a's files.
func (a *attempt) stopEndsFetch() bool { return a.t.Stop == tasks.StopKill || !a.extra.fetchesSaved }

// The results of cancelled tasks name the user who has cancelled them first.

// noteCancellerLocked is called before a user, who may be unknown, cancels r.
func (r *Run) noteCancellerLocked(by string) {
	if by == "" || r.hasEndedLocked() {
		return
	}

	e := r.allocExtraLocked()
	if r.phase != life.RunHalting { // otherwise the master was first
		e.cancelledBy = cmp.Or(e.cancelledBy, by)
	}
}

// noteCanceller is called before a user, who may be unknown, cancels t alone.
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

// CancelAs is Cancel on behalf of a user, whom the results name.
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
