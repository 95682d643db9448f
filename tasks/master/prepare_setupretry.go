package master

import (
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/schedule"
)

// When the setup of a run has failed on all workers, Options.Retry lets them all try again after a delay. The run counts
// these retries, because its tasks share the setup.

// minSetupRetryDelay keeps a setup that fails at once from running in a tight loop.
const minSetupRetryDelay = 100 * time.Millisecond

// setupRetries is the part of a runEnvironment that counts retries.
type setupRetries struct {
	begun   int
	last    schedule.Stamp // when the last one began
	pending bool           // a timer begins the next one
}

// mayRetrySetupLocked reports whether the workers get another try when all have failed.
func (r *Run) mayRetrySetupLocked() bool { return r.extra.environment.retries.begun < r.Options.Retry }

// awaitsSetupRetryLocked reports whether the delay before a retry runs.
func (r *Run) awaitsSetupRetryLocked() bool {
	env := r.environmentLocked()
	return env != nil && env.retries.pending
}

// retrySetupLocked ends the bars of r after a delay.
func (r *Run) retrySetupLocked() {
	env := r.extra.environment
	if env.retries.pending {
		return
	}
	env.retries.pending = true

	n := env.retries.begun + 1
	delay := max(r.m.drawDelayLocked(life.RetryDelay(r.Options.RetryWait, n)), minSetupRetryDelay)
	text := fmt.Sprintf("no worker is left; all try again in %v (retry %d of %d)", delay.Round(minSetupRetryDelay), n, r.Options.Retry)
	r.noticeLocked(text, text)

	r.m.after(delay, func() {
		env.retries = setupRetries{begun: n, last: schedule.StampOf(time.Now())}
		clear(env.failures)
		r.m.sched.Unbar(&r.Group)
	})
}

// precedesSetupRetry reports whether a has started before the last retry, so that its failure has counted already.
func (a *attempt) precedesSetupRetry() bool {
	env := a.t.run.environmentLocked()
	return env != nil && a.started && a.seat.StartedAt < env.retries.last
}
