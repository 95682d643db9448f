package worker

import "github.com/scagent/scagent/tasks"

// Stopping an attempt may discard the output of a program that has just exited with status 0, if
// its pipes haven't been read yet. A success promises complete output, so the attempt is then
// reported as stopped.

// revokeIncompleteSuccess turns a success into a cancellation or a timeout if some of the attempt's
// output was discarded when it was stopped.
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
