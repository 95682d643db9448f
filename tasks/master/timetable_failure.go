package master

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
)

// A schedule skips its start times while its previous run is unfinished. So unlike other detached
// jobs, a scheduled run doesn't wait days for a worker. It fails early, and the schedule reports
// the failure.

// Failure describes the first task of a run that has ended without success.
type Failure struct {
	Reason string // one line
	// Host is the name of the task's worker. If the task had none, Host has the names in the target for which no
	// worker accepts tasks, or else all names in the target, separated by commas. It is empty if the target names no worker.
	Host string
}

// isOfSchedule reports whether a schedule has started the run with these options.
func isOfSchedule(o *tasks.Options) bool { return o.Start != nil && !o.Start.Schedule.IsZero() }

// scheduledWait returns how long a run of a schedule waits while no worker matches.
func scheduledWait(o *tasks.Options) time.Duration {
	switch {
	case o.GiveUp != 0:
		return min(o.WaitWorkers, o.GiveUp)
	case o.WaitWorkers == tasks.DetachedWait: // the submitter has set no limit
		return tasks.DefaultGiveUp
	}
	return o.WaitWorkers
}

// graceLeftLocked returns how much time workers have left to reconnect after a restart. It returns
// 0 if the schedule id was submitted after that restart.
func (m *Master) graceLeftLocked(id tasks.ID) time.Duration {
	switch {
	case !m.resumed:
		return m.cfg.Grace
	case id.Time().After(m.resumedAt):
		return 0
	}
	return max(0, m.cfg.Grace-time.Since(m.resumedAt))
}

// firstFailure describes the first unsuccessful task of a run, and returns the last line of its
// output. target is the run's target.
func (m *Master) firstFailure(run tasks.ID, target tasks.Target) (_ Failure, lastLine string) {
	_, results, _ := m.Overview(run) // a run that was removed meanwhile has no results
	i := slices.IndexFunc(results, func(r tasks.Result) bool { return r.State != tasks.StateDone })
	if i < 0 {
		return Failure{}, ""
	}

	first := &results[i]
	failure := Failure{Reason: cmp.Or(first.Text, string(first.State)), Host: first.Worker}
	if failure.Host != "" {
		return failure, first.LastLine
	}

	names := target.On
	what, _, _, err := m.archive.BlockTask(first.ID) // only the tasks of a batch are in blocks
	if err == nil && what.Origin != nil && what.Origin.On != "" {
		names = []string{what.Origin.On}
	}
	failure.Host = strings.Join(m.roster.unusable(names), ",")
	return failure, first.LastLine
}
