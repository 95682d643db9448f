package worker

import "github.com/scagent/scagent/tasks"

// noMemoryLimit explains why the memory that a has reserved isn't enforced as a limit. It returns
// "" if the limit is enforced or a has reserved no memory.
func (w *Worker) noMemoryLimit(a *attempt) string {
	if a.share == nil || a.share.memoryBytes == 0 || w.cfg.NoMemoryLimit == nil {
		return ""
	}
	return w.cfg.NoMemoryLimit(a.task.Kind)
}

// noteNoMemoryLimit records in o why the attempt's memory reservation wasn't enforced, unless the
// attempt could not start.
func (w *Worker) noteNoMemoryLimit(a *attempt, o *tasks.Outcome) {
	why := w.noMemoryLimit(a)
	if why == "" || o.Fault == tasks.FaultStart {
		return
	}

	cause := o.Cause.OrZero()
	cause.NoMemoryLimit = why
	o.Cause = &cause
}
