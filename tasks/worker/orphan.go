package worker

import (
	"context"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/wire"
)

// An orphan is an attempt without a link to its master. This file decides how long the worker keeps it.

const (
	// giveUpMargin is how much longer the worker keeps an attempt than its master waits for it, so
	// that the master's last dial still finds the attempt.
	giveUpMargin = time.Minute
	// reconnectInterval is the time between two calls of Config.Reconnect for a master.
	reconnectInterval = 30 * time.Second
)

// keepTime returns how much longer to keep a, an attempt whose master is disconnected. limited is
// false if a may run to completion.
func (w *Worker) keepTime(a *attempt) (d time.Duration, limited bool) {
	stopping := a.stop.hasBegun() // it ends by itself, and its master may want the files that it saves
	runsOnLease := a.atMostOnce && a.phase != wire.Finished && !stopping

	switch {
	case a.phase == wire.Queued, a.task.Awaited:
		return w.cfg.Lease, true
	case runsOnLease:
		return w.leaseLocked(a), true
	case a.isDetached() && a.phase != wire.Finished:
		return 0, false
	case a.waitsForDaysLocked():
		return w.cfg.KeepDetached - w.storedFor(a), true
	case a.stored != nil && len(a.files) == 0: // files may take much room
		return w.cfg.Retain - w.storedFor(a), true
	case a.terms.GiveUp == 0:
		return w.cfg.KeepOutcome, true
	}

	// The plain GiveUp is included in case the sum overflows.
	return max(w.cfg.KeepOutcome, a.terms.GiveUp, a.terms.GiveUp+giveUpMargin), true
}

// waitsForDaysLocked reports whether a is kept for the long period Config.KeepDetached while its
// master is disconnected. That applies if it is detached, or has left a checkpoint that a retry can
// use.
func (a *attempt) waitsForDaysLocked() bool {
	hasLeftCopy := a.phase == wire.Finished && a.checkpoints.waitsLocked()
	return a.isDetached() || a.durable && hasLeftCopy
}

// storedFor returns how long the outcome of a has been in the outbox, across restarts.
func (w *Worker) storedFor(a *attempt) time.Duration {
	if a.stored == nil {
		return 0
	}
	return w.cfg.Clock.Now() - a.stored.since
}

// expireLocked starts the timer that drops a, unless its master connects again in time.
func (w *Worker) expireLocked(a *attempt) {
	a.stopExpiry()
	if a.waitsForDaysLocked() {
		w.planReconnectLocked()
	}

	keep, limited := w.keepTime(a)
	if !limited {
		return
	}

	var timer *time.Timer
	timer = time.AfterFunc(keep, func() {
		w.mu.Lock()
		defer w.mu.Unlock()

		current := w.attempts[a.key] == a && a.expire == timer // otherwise it has started meanwhile
		if a.link == nil && current {
			w.cfg.History.Add(history.Event{Name: history.LeaseLost, Task: a.key.Task, N: a.key.N, What: history.ByWorker})
			w.cfg.log().Warn("worker: master is gone, attempt abandoned", "task", a.key.Task, "attempt", a.key.N)
			w.giveUpLocked(a)
		}
	})
	a.expire = timer
}

// stopExpiry stops the timer that would give a up, which expireLocked started.
func (a *attempt) stopExpiry() {
	if a.expire != nil {
		a.expire.Stop()
		a.expire = nil
	}
}

// planReconnectLocked schedules a call of reconnect, unless one is already scheduled.
func (w *Worker) planReconnectLocked() {
	if w.reconnectTimer == nil && w.cfg.Reconnect != nil && !w.closed {
		w.reconnectTimer = time.AfterFunc(reconnectInterval, w.reconnect)
	}
}

// reconnect dials the disconnected masters of the attempts that would otherwise be kept for days. A
// master that has given up on an attempt doesn't dial the worker for it, so the attempt would
// occupy its slots, or its outcome the disk, for all that time.
func (w *Worker) reconnect() {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.reconnectTimer = nil
	if w.closed {
		return
	}

	masters := map[string]bool{}
	for _, a := range w.attempts {
		if a.link == nil && a.waitsForDaysLocked() {
			masters[a.master] = true
		}
	}

	for master := range masters {
		w.wg.Go(func() {
			ctx, cancel := context.WithTimeout(w.ctx, reconnectInterval/2)
			defer cancel()
			w.cfg.Reconnect(ctx, master)
		})
		w.planReconnectLocked()
	}
}

// Expel kills the attempts of a master that was removed from the pool, and drops its outcomes. The attempts get no
// grace, because nobody could fetch what they save.
func (w *Worker) Expel(master string) {
	w.mu.Lock()
	defer w.mu.Unlock()

	// The queued attempts go first, since they would get the slots of the others.
	for _, a := range slices.Collect(w.queue.each) {
		if a.master == master {
			w.dropLocked(a)
		}
	}

	for _, a := range w.attempts {
		if a.master != master || a.stop.killed && a.stop.isDropped() {
			continue
		}

		w.cfg.log().Info("worker: master was removed from the pool, attempt abandoned", "task", a.key.Task, "attempt", a.key.N)
		a.stopLocked(byDrop, tasks.StopKill)
		w.dropLocked(a)
	}

	w.forgetAnnouncedLocked(master)
	w.startQueuedLocked()
}
