package metrics

import (
	"maps"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/observe/histogram"
)

// ownerLabel is set on the series for the keepers' jobs, and absent from the series for this node's
// own jobs.
const ownerLabel = "owner"

// taskCounters returns the counters of a master.
func taskCounters(t master.Stats) []counter {
	return []counter{
		count("tasks_submitted", t.Submitted, "Tasks that were submitted to this node."),
		count("tasks_done", t.Done, ""),
		count("tasks_failed", t.Failed, ""),
		count("tasks_cancelled", t.Cancelled, ""),
		count("tasks_lost", t.Lost, ""),
		gauge("tasks_open", uint64(t.Open), "Tasks of this node that have not ended."),
		count("attempts", t.Attempts, "Attempts at tasks of this node."),
		count("attempts_lost", t.LostAttempts, "Attempts whose workers were lost."),
		count("attempts_rejected", t.Rejected, "Attempts that workers rejected."),
		count("attempts_recalled", t.Recalled, "Attempts taken back from the queues of workers for others that were free."),
		count("attempts_moved", t.Moved, "Attempts that a worker could not start, and that went to another one."),
		count("tasks_stuck", t.Stuck, "Tasks that could not make progress and were queued again."),
	}
}

// sendKeptTasks sends the metrics about the jobs of the keepers, if this host is a keeper. Only the leader has
// figures. The others send zeros, so that a sum over all hosts counts each task once, and so that the series
// exist before a change of the leader.
func (p *Parts) sendKeptTasks(s sender) {
	var stats master.Stats
	var figures master.Figures
	if m := p.PoolMaster.Load(); m != nil {
		stats = m.Stats()
		figures = m.Figures()
	} else if !p.isKeeper() {
		return
	}

	s.common = labels{ownerLabel: "pool"}
	s.counters(taskCounters(stats))
	s.tasks(figures)
}

// tasks sends the figures of a master.
func (s sender) tasks(n master.Figures) {
	const help = "Tasks of this node that have not ended."
	s.gauge("tasks", help, float64(n.Queued), labels{"state": string(tasks.StateQueued)})
	s.gauge("tasks", help, float64(n.Running), labels{"state": string(tasks.StateRunning)})
	s.gauge("slots_wanted", "Further slots in which waiting tasks of this node could start now.", float64(n.WantedSlots), nil)

	endings := noEndings()
	maps.Copy(endings, n.Ended)

	waited := map[tasks.Kind]*histogram.Times{}
	for e, ended := range endings {
		l := labels{"kind": string(e.Kind), "state": string(e.State), "reason": reasonOf(e.Code)}
		s.counter("tasks_ended", "Tasks of this node that have ended, by how and why.", float64(ended.Tasks), l)

		if waited[e.Kind] == nil {
			waited[e.Kind] = new(histogram.Times)
		}
		waited[e.Kind].Merge(&ended.Waited)
	}

	for k, h := range waited {
		s.times("task_wait_seconds", "Waiting time of ended tasks of this node: from submission to end, minus the run of the last attempt.", h, labels{"kind": string(k)})
	}
}
