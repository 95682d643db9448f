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
		return
	}

	delay := o.Started.Sub(called)
	if delay < minReportedDelay {
		return
	}

	cost := o.Cost.OrZero()
	cost.Setup = min(setup, delay)
	cost.Fetching = delay - cost.Setup
	o.Cost = &cost
}

// noteStart is the function noteStart for an attempt that may have ended during its preparation.
func (p *preparation) noteStart(o *tasks.Outcome, called time.Time) {
	noteStart(o, called, p.setupTime)
	if p.isUnfinished {
		o.Cost = &tasks.Cost{Fetching: max(0, time.Since(called)-p.setupTime), Setup: p.setupTime, OnlyPrepared: true}
	}
}
