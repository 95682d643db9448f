package master

import (
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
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
