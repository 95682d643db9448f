package worker

import (
	"time"

	"github.com/scagent/scagent/tasks"
)

// minReportedDelay is the shortest preparation that a result reports. The records of small tasks stay small.
const minReportedDelay = 20 * time.Millisecond

// noteStart completes the outcome of an attempt whose runner was called at a time, with the start of its program and what came before.
func noteStart(o *tasks.Outcome, called time.Time, setup time.Duration) {
	if o.Started.IsZero() {
		o.Started = called
	}

	cost := o.Cost.OrZero()
	delay := o.Started.Sub(called)
	if cost.StartsEarly {
		delay = time.Since(called) - cost.Running
	}
	if delay < minReportedDelay {
		return
	}

	cost.Setup = min(setup, delay)
	cost.Fetching = delay - cost.Setup

	complete := cost // only this copy is allocated, so small tasks allocate none
	o.Cost = &complete
}
