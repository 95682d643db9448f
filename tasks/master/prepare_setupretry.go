package master

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
)

// When the setup of a run has failed on all workers, Options.Retry lets them all try again after a delay. The run counts
// these retries, because its tasks share the setup.

// minSetupRetryDelay keeps a setup that fails at once from running in a tight loop.
const minSetupRetryDelay = 100 * time.Millisecond

// setupRetries counts how often a run has let all workers retry its setup.
type setupRetries struct {
	begun int
	last  schedule.Stamp // when the latest retry began
	delay *record.Delay  // the delay before the next retry; nil if none is planned

	// isRestored says that the delay began before a restart. The master no longer knows which workers have failed, so
	// the tasks wait outside the scheduler.
	isRestored bool
}

// mayRetrySetupLocked reports whether the workers get another try when all have failed.
func (r *Run) mayRetrySetupLocked() bool { return r.extra.environment.retries.begun < r.Options.Retry }

// awaitsSetupRetryLocked reports whether r is waiting out the delay before a setup retry.
func (r *Run) awaitsSetupRetryLocked() bool {
	env := r.environmentLocked()
	return env != nil && env.retries.delay != nil
}

// retrySetup lets all workers try the setup of t's run again after a delay.
func (t *task) retrySetup() {
	r := t.run
	retries := &r.extra.environment.retries
	if retries.delay != nil {
		return
	}

	n := retries.begun + 1
	delay := max(r.m.drawDelayLocked(life.RetryDelay(r.Options.RetryWait, n)), minSetupRetryDelay)
	text := fmt.Sprintf("no worker is left, so all of them will try again in %v (retry %d of %d)", delay.Round(minSetupRetryDelay), n, r.Options.Retry)
	r.noticeLocked(text, text)

	r.awaitSetupRetryLocked(r.m.newDelayLocked(delay))
	r.attempts.closed(t, t.attempt) // the record includes the delay
}

// awaitSetupRetryLocked begins the next retry of the setup when a delay is over.
func (r *Run) awaitSetupRetryLocked(delay *record.Delay) {
	env := r.extra.environment
	env.retries.delay = delay

	r.m.after(delay.Left(r.m.cfg.Now()), func() {
		if env.retries.delay == delay { // otherwise a restore has found a newer one
			env.retries = setupRetries{begun: env.retries.begun + 1, last: schedule.StampOf(time.Now())}
			clear(env.failures)
			r.m.sched.Unbar(&r.Group)
		}

		for _, t := range slices.SortedFunc(maps.Keys(env.delay.blocked), compareTasks) {
			t.requeue()
		}
	})
}

// restoreSetupRetriesLocked adopts the setup retries in the record of a task, unless r knows of later ones.
func (r *Run) restoreSetupRetriesLocked(rec *record.Attempt) {
	if rec.SetupRetries == 0 && rec.SetupDelay == nil {
		return
	}

	retries := &r.allocEnvironmentLocked().retries
	if rec.SetupRetries > retries.begun {
		*retries = setupRetries{begun: rec.SetupRetries}
	}
	if rec.SetupRetries == retries.begun && rec.SetupDelay != nil && retries.delay == nil {
		retries.isRestored = true
		r.awaitSetupRetryLocked(rec.SetupDelay)
	}
}

// setupDelay blocks the tasks of a run for the rest of a setup delay that began before a restart.
// The timer that counts the retry also releases them, so no task can start before it is counted.
type setupDelay struct {
	blocked map[*task]struct{}
}

// restoredSetupDelay returns the blocker for t, or nil if no such delay is running.
func (t *task) restoredSetupDelay() *setupDelay {
	env := t.run.environmentLocked()
	if env == nil || !env.retries.isRestored {
		return nil
	}
	return &env.delay
}

func (d *setupDelay) add(t *task)    { d.blocked[t] = struct{}{} }
func (d *setupDelay) remove(t *task) { delete(d.blocked, t) }

func (d *setupDelay) reason(t *task) *tasks.Wait {
	wait := &tasks.Wait{Code: tasks.WaitRetryDelay}
	if delay := t.run.extra.environment.retries.delay; delay != nil {
		wait.At = delay.Until.Time()
	}
	return cmp.Or(t.run.diskReasonLocked(), wait)
}

// precedesSetupRetry reports whether a started before the latest setup retry, in which case its
// failure has already been counted.
func (a *attempt) precedesSetupRetry() bool {
	env := a.t.run.environmentLocked()
	return env != nil && a.started && a.seat.StartedAt < env.retries.last
}
