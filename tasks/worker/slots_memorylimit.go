package worker

import "github.com/scagent/scagent/tasks"

// noMemoryLimit returns why the memory that a has reserved is no limit. It is empty if a has reserved none.
func (w *Worker) noMemoryLimit(a *attempt) string {
	if a.share == nil || a.share.memoryBytes == 0 || w.cfg.NoMemoryLimit == nil {
		return ""
	}
	return w.cfg.NoMemoryLimit(a.task.Kind)
}

// noteNoMemoryLimit adds that reason to the outcome of an attempt, unless it could not start.
func (w *Worker) noteNoMemoryLimit(a *attempt, o *tasks.Outcome) {
	why := w.noMemoryLimit(a)
	if why == "" || o.Fault == tasks.FaultStart {
		return
	}

	cause := o.Cause.OrZero()
	cause.NoMemoryLimit = why
	o.Cause = &cause
}
