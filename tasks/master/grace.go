package master

import (
	"cmp"
	"errors"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// A stopped task may save its state during its grace. Only tasks.StopKill shortens that time, or
// gives up the saved files.

const (
	// usualGrace is the grace of a task that has none in its options: the default of workers.
	usualGrace = 5 * time.Second
	// reconnectTime is how long a worker may take to reconnect after the grace of a task.
	reconnectTime = 10 * time.Second
)

// repeatsStop reports whether a request to stop t adds nothing to an earlier one. The master does
// not pass such a request on, because workers of older versions kill the attempt then.
func (t *task) repeatsStop(r tasks.StopReason) bool {
	return t.stopping() && t.Step > schedule.Recording && r != tasks.StopKill
}

// stopEndsFetch reports whether t.Stop ends a transfer of files.
func (t *task) stopEndsFetch() bool {
	if t.extra == nil || t.extra.stopFetch == nil {
		return false
	}
	return t.Stop == tasks.StopKill || !t.extra.fetchesSaved
}

// maySendSavedFiles reports whether the master waits for the result of t, which was cancelled. Its
// worker is away because of cause.
func (t *task) maySendSavedFiles(cause error) bool {
	if t.Stop == tasks.StopKill || agentEnded(cause) || errors.Is(cause, errUnstable) {
		return false
	}
	return time.Since(t.worker().awaySince()) < t.timeToSave()
}

// timeToSave returns how long the master waits for a stopped attempt whose worker is away. It is 0
// for a task that returns no files.
func (t *task) timeToSave() time.Duration {
	what, err := wire.DecodeTask(t.Spec)
	if err != nil || len(what.AllOutputs()) == 0 {
		return 0
	}

	grace := cmp.Or(t.run.Options.Grace, usualGrace)
	if t.Stop == tasks.StopInterrupt {
		grace *= 2 // after SIGINT, and after SIGTERM
	}
	return grace + reconnectTime
}
