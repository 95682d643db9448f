package worker

import (
	"cmp"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/wire"
)

// A stopped attempt may save its state during its grace period. A worker that is shutting down
// waits for that, and for all results to be transferred.

// LongestGrace returns how long a shutdown should wait for the stopped attempts. That is the longest
// grace period of their tasks, plus the time to transfer the checkpoint if the task has one. The
// default grace period counts only for a task that has a checkpoint, or that was already cancelled
// or has timed out.
func (w *Worker) LongestGrace() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()

	var longest time.Duration
	for _, a := range w.attempts {
		if a.phase == wire.Running || a.deliversSavedFilesLocked() {
			longest = max(longest, a.graceLocked(), a.checkpointGrace())
		}
	}
	return longest
}

// graceLocked returns how long the worker must wait for a when shutting down. The default grace
// period applies only to a program that was cancelled or timed out, because any other program will
// be run again.
func (a *attempt) graceLocked() time.Duration {
	if !a.stop.hasBegun() || a.stop.isForWorker() || a.isRegisteredFunction() {
		return a.task.Grace
	}

	grace := cmp.Or(a.task.Grace, process.DefaultGrace)
	if a.stop.reason == tasks.StopInterrupt {
		return 2 * grace // one grace period after SIGINT, and another after SIGTERM
	}
	return grace
}

// checkpointTransferTime is how long a worker that is shutting down waits for the transfer of a
// final checkpoint.
const checkpointTransferTime = 30 * time.Second

// checkpointGrace returns how long the worker must wait for the checkpoint of a when shutting down,
// or 0 if a has none.
func (a *attempt) checkpointGrace() time.Duration {
	if a.checkpoints == nil {
		return 0
	}
	return cmp.Or(a.task.Grace, process.DefaultGrace) + checkpointTransferTime
}

// deliversSavedFilesLocked reports whether a has files that its master is about to fetch, either a
// checkpoint or files that it saved when it was stopped.
func (a *attempt) deliversSavedFilesLocked() bool {
	hasSaved := a.stop.hasBegun() && len(a.files) > 0 || a.checkpoints.waitsLocked()
	return hasSaved && a.link != nil
}

// deliversLocked reports whether a connected master has yet to get files or output of a.
func (a *attempt) deliversLocked() bool {
	hasFiles := len(a.files) > 0 || a.checkpoints.waitsLocked()
	return hasFiles && a.link != nil || a.out.Load().isReplaying()
}

// drainedLocked reports whether the worker can shut down without losing anything.
func (w *Worker) drainedLocked() bool {
	if w.holders > 0 {
		return false
	}

	for _, a := range w.attempts {
		if a.deliversLocked() {
			return false
		}
	}
	return true
}
