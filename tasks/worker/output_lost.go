package worker

import "github.com/scagent/scagent/tasks"

// A stop may discard the output of a program that has just exited with 0, and whose pipes are not read yet. A success promises
// the whole output, so such an attempt counts as stopped.

// revokeIncompleteSuccess gives such an attempt the outcome of its stop.
func (w *Worker) revokeIncompleteSuccess(a *attempt, o *tasks.Outcome) {
	if !a.isIncompleteSuccess(o) {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if a.stop.delivery != sendOutcome {
		return
	}

	o.Code = tasks.Cancelled
	if a.stop.cause == byTimeout {
		o.Code = tasks.Timeout
	}
	o.Fault = tasks.FaultUnknown
	o.Text = "it was stopped before all its output was sent"
}

func (a *attempt) isIncompleteSuccess(o *tasks.Outcome) bool {
	out := a.out.Load()
	hasSucceeded := o.Code == tasks.OK && o.Fault != tasks.FaultRestart // a reboot is expected to cut its output
	if out == nil || !hasSucceeded {
		return false
	}

	out.mu.Lock()
	defer out.mu.Unlock()
	return out.hasLoss
}
