package metrics

import (
	"maps"

	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/observe/histogram"
	"github.com/scagent/scagent/tasks/worker"
)

// Prometheus computes an increase from two samples, so it misses the first event of a series that begins at 1.
// The functions of this file add the series that are still at 0.

var kinds = []tasks.Kind{tasks.Command, tasks.File, tasks.Function, tasks.Git, tasks.JS, tasks.Node, tasks.Python}

// codesByState lists the codes with which a task can end in each state.
var codesByState = map[tasks.State][]tasks.Code{
	tasks.StateDone:      {tasks.OK},
	tasks.StateCancelled: {tasks.Cancelled},
	tasks.StateLost:      {tasks.Lost, tasks.NeverReached},
	tasks.StateFailed: {
		tasks.Exit, tasks.Signalled, tasks.Timeout, tasks.NotFound, tasks.NotExecutable, tasks.Failed, tasks.Panic, tasks.Refused,
		tasks.NoMatch, tasks.NoFunction, tasks.BadInput, tasks.Internal, tasks.Busy, tasks.Draining, tasks.Poison, tasks.Stopped,
	},
}

// noEndings returns a zero count for every way in which a task can end.
func noEndings() map[master.Ending]master.Ended {
	all := map[master.Ending]master.Ended{}
	for _, kind := range kinds {
		for state, codes := range codesByState {
			for _, code := range codes {
				all[master.Ending{Kind: kind, State: state, Code: code}] = master.Ended{}
			}
		}
	}
	return all
}

// withAllRejections returns counts plus a zero for each rejection reason that hasn't occurred yet.
func withAllRejections(counts map[tasks.Code]uint64) map[tasks.Code]uint64 {
	all := map[tasks.Code]uint64{tasks.Refused: 0, tasks.Busy: 0, tasks.Draining: 0}
	maps.Copy(all, counts)
	return all
}

// withUsualOutcomes returns ran plus empty histograms for the success and the usual failure of each
// kind of task. It doesn't add other outcomes, because a histogram costs one series per bucket.
func withUsualOutcomes(ran map[worker.Ending]histogram.Times) map[worker.Ending]histogram.Times {
	all := map[worker.Ending]histogram.Times{}
	for _, kind := range kinds {
		failure := tasks.Exit
		if kind.ReturnsValue() {
			failure = tasks.Failed
		}
		all[worker.Ending{Kind: kind, Code: tasks.OK}] = histogram.Times{}
		all[worker.Ending{Kind: kind, Code: failure}] = histogram.Times{}
	}

	maps.Copy(all, ran)
	return all
}

// withAllGossipReasons returns counts plus a zero for each reason for refusing gossip that hasn't
// occurred yet.
func withAllGossipReasons(counts map[string]uint64) map[string]uint64 {
	all := map[string]uint64{}
	for _, reason := range membership.RefusalReasons() {
		all[reason] = 0
	}

	maps.Copy(all, counts)
	return all
}
