package worker

import (
	"time"

	"github.com/scagent/scagent/tasks"
)

// minReportedDelay is the shortest preparation time that is reported in a result. Omitting shorter
// ones keeps the records of small tasks small.
const minReportedDelay = 20 * time.Millisecond

// noteStart records in o when the program started, and how the time before that was divided between
// setup and fetching. called is when the runner was called.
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
