package agent

import (
	"context"
	"math"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/worker"
)

// TasksHere returns the tasks on this node's worker, oldest first, no matter which node submitted
// them. If any of them runs a process, the call takes a quarter of a second to measure CPU and
// memory use.
func (a *Agent) TasksHere(ctx context.Context) ([]api.HostTask, error) {
	if err := a.running(); err != nil || a.worker == nil {
		return nil, err
	}

	usages := process.Measure(ctx)
	if err := ctx.Err(); err != nil {
		return nil, err
	}

	var list []api.HostTask
	for _, l := range a.worker.List() {
		list = append(list, hostTaskOf(&l, usages))
	}
	return list, nil
}

func hostTaskOf(l *worker.Listed, usages process.Usages) api.HostTask {
	t := api.HostTask{
		Owner:     l.Owner,
		From:      l.Master,
		Name:      l.Name,
		Command:   l.Command,
		Kind:      l.Kind,
		Slots:     l.Slots,
		GPUs:      l.GPUs,
		StartedAt: l.Began.UTC(),
		Stopping:  l.Stopping,
		Waiting:   l.Waiting,
	}

	u, measured := usages.Of(workdir.Marks(&execution.Attempt{ID: l.Key.Task, N: l.Key.N}))
	if !measured {
		return t
	}

	percent := math.Round(100 * u.CPUs)
	seconds := u.CPUTime.Seconds()
	t.CPUPercent = &percent
	t.CPUSeconds = &seconds
	t.MemoryBytes = &u.MemoryBytes
	return t
}

// waitHere returns a note to append to a message if the task or job id is waiting on this node's
// worker, and "" otherwise. It implements jobs.Owners.WaitHere.
func (a *Agent) waitHere(id tasks.ID) string {
	if a.worker == nil {
		return ""
	}

	for _, l := range a.worker.List() {
		if l.Waiting != "" && (l.Key.Task == id || l.Run == id) {
			return "; note: it is waiting on this host, because " + l.Waiting
		}
	}
	return ""
}
