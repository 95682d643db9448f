package process

import (
	"maps"
	"time"

	"github.com/scagent/scagent/tasks/exec/internal/proctable"
)

// activity maps each pid in the last memory sample to its processor time. Memory grows only while a
// process runs, so a process that is just waiting, as a shell does for its command, need not be
// read again.
type activity map[int]time.Duration

// update records the current processor times of pids. It reports whether any of the processes is
// new, or may have run since the previous call.
func (a *activity) update(pids ...int) (hasRun bool) {
	now := make(activity, len(pids))
	for _, pid := range pids {
		cpuTime, isKnown := proctable.CPUTime(pid)
		now[pid] = cpuTime
		hasRun = hasRun || !isKnown
	}

	hasRun = hasRun || !maps.Equal(now, *a)
	*a = now
	return hasRun
}
