package master

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/schedule"
)

// This file decides what happens to the tasks of a worker that is away, which means that it has no
// link and cannot be dialled. A task that another worker can run moves there. Other tasks wait for
// the worker: an attempt may still run on a silent worker, and a bound task waits even if its worker
// restarts.

const (
	// awayNoticeAfter is how long a worker is away before followers of its tasks get a notice.
	awayNoticeAfter = 3 * time.Second
	// followedGiveUp replaces tasks.DefaultGiveUp for a worker that failed, while a client waits for the run.
	followedGiveUp = time.Minute
	// awayInterval is the time between dials of a worker that tasks wait for.
	awayInterval = time.Second
	// watchInterval is the time between checks whether tasks have waited long enough. These checks do
	// not wait for dials, which may take longer.
	watchInterval = 500 * time.Millisecond
)

var (
	errStopped  = errors.New("its agent was stopped")
	errDraining = errors.New("it is draining, and takes no new tasks")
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

	for t := range tasksOf(w.Tasks()) {
		if t.Step == schedule.Assigned || t.Step == schedule.Recording {
			t.requeue()
		}
	}
	w.failOverdue(cause)

	// The pause grows with the time for which w has been away.
	atMost := 10 * time.Second
	if w.hasTasks() {
		atMost = awayInterval
	}
	w.pause(min(max(now.Sub(w.unreachableSince), 250*time.Millisecond), atMost))
	w.m.sched.Wake(&w.Worker)
}

// failOverdue ends the bound tasks that have waited long enough for w.
func (w *worker) failOverdue(cause error) {
	if w.expelled {
		cause = errExpelled
	}

	for t := range tasksOf(w.Queue()) {
		if s := (stranded{t, w}); s.overdue() {
			t.failUnscheduled(tasks.NeverReached, fmt.Sprintf("waited %v for worker %q: %v", s.waited().Round(time.Second), w.Info.Name, cause))
		}
	}
}

// lose handles a worker that is lost: it gives up the attempts on w, except those that may
// continue there, and pauses w.
func (w *worker) lose(cause error) {
	w.reattaching = false
	if w.link == nil && w.unreachableSince.IsZero() {
		w.unreachableSince = time.Now()
	}

	w.loseAttempts(cause)
	w.pause(250 * time.Millisecond)
}

// loseAttempts gives up the attempts that were sent to w, except those that may continue there.
func (w *worker) loseAttempts(cause error) {
	for t := range tasksOf(w.Tasks()) {
		s := stranded{t, w}
		switch {
		case t.Step == schedule.Ending && s.fasterElsewhere():
			t.extra.stopFetch()
		case t.Step <= schedule.Recording, t.Step == schedule.Ending:
		case !s.mayContinue(cause):
			t.attemptLost(cause)
		case s.timedOut():
			text := fmt.Sprintf("timed out after %v while its worker %q was not reachable", t.run.Options.Timeout, w.Info.Name)
			t.end(tasks.StateFailed, &tasks.Outcome{Code: tasks.Timeout, Text: text})
		}
	}
}

// watchAway checks the tasks of w periodically until w has a link. since is when w became silent.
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

		if time.Since(w.silentSince) >= awayNoticeAfter {
			w.noticeAway()
		}

		if w.dialErr != nil {
			w.pause(watchInterval / 2) // what it loses goes elsewhere; the pause ends before the next, so that it is dialled
			w.loseAttempts(w.dialErr)
			for t := range tasksOf(w.Tasks()) {
				if t.Step == schedule.Assigned && t.bound() != nil && (stranded{t, w}).overdue() {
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
	text := w.Info.Name + " is not reachable; waiting"

	for t := range tasksOf(w.Tasks()) {
		if t.bound() != nil || t.Step > schedule.Recording {
			t.run.noticeLocked(key, text)
		}
	}
	for t := range tasksOf(w.Queue()) {
		t.run.noticeLocked(key, text)
	}
}

// agentStopped handles an orderly stop of the worker's agent. The agent has interrupted its running
// attempts, and will not start the others. That counts neither as an attempt nor as a dead worker.
func (w *worker) agentStopped() {
	w.stopped = true
	for t := range tasksOf(w.Tasks()) {
		switch {
		case t.Step <= schedule.Recording, t.Step == schedule.Ending, t.restarting():
		case t.Stop != 0, t.run.Options.AtMostOnce() && t.Step >= schedule.Granted:
			t.attemptLost(errStopped)
		default:
			t.requeueInterrupted(&tasks.Outcome{Code: tasks.Lost, Text: agentStoppedText})
		}
	}
}

// agentStoppedText is the usual reason of requeueInterrupted.
const agentStoppedText = "its worker's agent was stopped"

// requeueInterrupted queues t again after its worker was stopped. The list of past attempts shows the outcome.
func (t *task) requeueInterrupted(o *tasks.Outcome) {
	t.run.m.cfg.log().Info("tasks: attempt interrupted, its worker was stopped",
		"task", t.ID, "attempt", t.attempt, "worker", t.worker().Info.Name)

	if t.starts > 0 && (t.Step >= schedule.Granted || !t.run.Options.AtMostOnce()) {
		t.starts--
	}
	if t.Step >= schedule.Started {
		t.addPast(o)
	}

	t.run.m.recorder.retryLocked(t)
	t.requeue()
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
}
