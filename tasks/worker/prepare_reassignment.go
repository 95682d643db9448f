package worker

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/wire"
)

// Move gives up an attempt that is still waiting for a preparation step or an input, so that the
// master can assign the task to another worker. The attempt's context is cancelled before the wait
// ends, so its program never starts. If the attempt isn't waiting, it continues.
func (w *Worker) Move(l *wire.Link, k wire.Key) {
	w.mu.Lock()
	defer w.mu.Unlock()

	a := w.attemptOfLocked(l, k)
	if a == nil || a.stop.hasBegun() || !a.awaitsPreparationLocked() {
		return
	}

	a.giveBackLocked()
}

func (a *attempt) giveBackLocked() {
	a.stop.add(byMove, tasks.StopSuperfluous)
	a.endLocked(&tasks.StopError{Reason: tasks.StopSuperfluous})
}

// giveBackWaitingLocked returns to their masters the attempts that are only waiting for disk space,
// file descriptors or a path. Like queued attempts, they aren't treated as started when the worker
// stops taking tasks.
func (w *Worker) giveBackWaitingLocked() {
	for _, a := range w.attempts {
		isWaiting := a.aside != nil || a.preparation != nil && a.preparation.isWaiting
		if isWaiting && a.phase == wire.Running && !a.stop.hasBegun() && !a.hasLiveInput() {
			a.giveBackLocked()
		}
	}
}

func (a *attempt) awaitsPreparationLocked() bool {
	p := a.preparation
	if p == nil || a.phase != wire.Running {
		return false
	}
	return p.step != "" || p.receipt != nil && p.receipt.waits > 0
}

// hasLiveInput reports whether a reads its standard input from a live stream, part of which would
// be lost if the task moved to another worker.
func (a *attempt) hasLiveInput() bool {
	t := a.task
	return t.StdinStream != "" || t.Stdin != nil && t.Stdin.Size == execution.StreamSize
}

// markMoved replaces o with the outcome for an attempt that giveBackLocked has given up. Masters of
// all versions understand from it that the program never started.
func (w *Worker) markMoved(o *tasks.Outcome) {
	for i := range o.Outputs {
		w.cfg.Release(&o.Outputs[i].Content)
	}

	*o = tasks.Outcome{
		Code:  tasks.Busy,
		Fault: tasks.FaultStart,
		Text:  "moved before it started, because another worker could start it sooner",
		Cause: &tasks.Cause{Code: tasks.CauseMoved},
	}
}
