package master

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/patience"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/schedule"
)

// This file watches a worker that is away, which means that it has no link and cannot be dialled. Its attempts stay
// open, as far as package patience allows. Tasks that were not sent go back to their queues, where bound ones wait for it.

const (
	// awayNoticeAfter is how long a worker is away before followers of its tasks get a notice.
	awayNoticeAfter = 3 * time.Second
	// awayInterval is the time between dials of a worker that tasks wait for.
	awayInterval = time.Second
	// watchInterval is the time between checks whether tasks have waited long enough. These checks do
	// not wait for dials, which may take longer.
	watchInterval = 500 * time.Millisecond
)

var (
	errStopped  = errors.New("its agent was stopped")
	errDraining = errors.New("it is draining and accepts no new tasks")
)

// warnUnreachable logs that w is not reached, once until the next link opens.
func (w *worker) warnUnreachable(cause error) {
	if w.warned {
		return
	}

	w.warned = true
	w.m.cfg.log().Warn("tasks: worker not reached", "worker", w.Info.Name, logs.Quoted("cause", cause))
}

// unreachable handles a failed dial. Assigned tasks go back to their queues, where
// bound ones wait for w.
func (w *worker) unreachable(cause error) {
	now := time.Now()
	w.unreachableSince = cmp.Or(w.unreachableSince, now)
	w.dialErr = cause
	w.missInquiries()

	w.reattaching = false
	if refused(cause) {
		w.unconfirmedStop = time.Time{}
	}

	w.judgeAttempts()
	for _, t := range w.unsent() {
		t.requeue()
	}
	w.failOverdue(cause)

	// The pause grows with the time for which w has been away.
	atMost := 10 * time.Second
	if w.hasTasks() {
		atMost = awayInterval
	}
	w.pause(min(max(now.Sub(w.unreachableSince), minPause), atMost))
	w.m.sched.Wake(&w.Worker)
}

// failOverdue ends the bound tasks that have waited long enough for w.
func (w *worker) failOverdue(cause error) {
	if w.expelled {
		cause = errExpelled
	}

	for t := range tasksOf(w.Queue()) {
		if t.isOverdue(w) {
			t.failUnscheduled(tasks.NeverReached, fmt.Sprintf("waited %v for worker %q: %v", t.waited(w).Round(time.Second), w.Info.Name, cause))
		}
	}
}

// judgeAttempts decides what happens to the attempts on the silent worker w. Each attempt ends or
// stays open, and its task may get a further attempt.
func (w *worker) judgeAttempts() {
	for a := range w.attempts() {
		t := a.t
		if t.hasEnded() {
			continue
		}

		w.m.contact.check()
		a.unheard = a.unheard || !agentEnded(w.dialErr)
		situation := a.situation()
		switch t.situation().Judge(&situation) {
		case patience.Lose:
			a.lose(w.dialErr)
		case patience.TimeOut:
			a.timeOut()
		default:
			t.review()
		}
	}
}

// timeOut ends a, whose time limit has passed while its worker was silent.
func (a *attempt) timeOut() {
	w := a.worker()
	w.noteUnconfirmedStop()
	a.expectLateCopies()

	text := fmt.Sprintf("timed out after %v while worker %q was unreachable", a.t.options().Timeout, w.Info.Name)
	a.finish(life.Abandon(&tasks.Outcome{Code: tasks.Timeout, Text: text}, a.facts()))
}

// watchAway checks the tasks of w periodically until w has a link or no tasks. since is when w became
// silent.
func (w *worker) watchAway(since time.Time) {
	w.silentSince = cmp.Or(w.silentSince, since)
	if w.watching {
		return
	}

	w.watching = true
	w.m.after(watchInterval, func() {
		w.watching = false
		assigned, queued := w.Len()
		switch {
		case w.link != nil:
			return
		case assigned+queued == 0:
			w.silentSince = time.Time{}
			return
		}

		w.m.contact.check()
		if time.Since(w.silentSince) >= awayNoticeAfter {
			w.noticeAway()
		}

		if w.dialErr != nil {
			w.pause(watchInterval / 2) // sends lost tasks elsewhere; it ends before the next check, so w is redialled
			w.judgeAttempts()
			for _, t := range w.unsent() {
				if t.Step == schedule.Assigned && t.bound() != nil && t.isOverdue(w) {
					t.requeue() // failOverdue only ends queued tasks
				}
			}
			w.failOverdue(w.dialErr)
		}

		w.watchAway(w.silentSince)
	})
}

// noticeAway tells followers that their tasks wait for w.
func (w *worker) noticeAway() {
	key := fmt.Sprintf("away %s %d", w.ID, w.linkCount)
	text := "waiting: " + w.Info.Name + " is unreachable"

	for seat := range w.Tasks() {
		if t := taskOf(seat); t.bound() != nil || seat.Step > schedule.Recording {
			t.run.noticeLocked(key, text)
		}
	}
	for t := range tasksOf(w.Queue()) {
		t.run.noticeLocked(key, text)
	}
}

// setDraining notes whether w accepts new tasks.
func (w *worker) setDraining(draining bool) {
	if w.Draining == draining {
		return
	}

	w.Draining = draining
	switch {
	case draining && w.unreachableSince.IsZero():
		w.unreachableSince = time.Now() // limits the wait of bound tasks
		w.pause(awayInterval)
	case !draining && w.link != nil:
		w.unreachableSince = time.Time{}
	}

	w.m.sched.Changed(&w.Worker)
	w.m.roster.changed.ring()
}

// forgetDraining assumes that w accepts tasks until it reports otherwise, and wakes the submissions that wait for it.
func (w *worker) forgetDraining() {
	if w.Draining {
		w.Draining = false
		w.m.roster.changed.ring()
	}
}

// watchDraining periodically fails the tasks that have waited too long for a draining worker, while
// any are waiting. It doesn't pause w, because the functions that are still running there need
// their own calls to start.
func (w *worker) watchDraining() {
	_, queued := w.Len()
	isAwaited := w.link != nil && w.Draining && queued > 0
	if !isAwaited || w.watchingDrain {
		return
	}

	w.failOverdue(errDraining)

	w.watchingDrain = true
	w.m.after(awayInterval, func() {
		w.watchingDrain = false
		w.resume()
	})
}
