package usage

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/membercall"
	"github.com/scagent/scagent/tasks"
)

const (
	// maxWorkers limits how many workers are contacted for one request, because scagent top and the
	// web page poll repeatedly.
	maxWorkers = 32
	// answerTimeout is short, because scagent status is also the command that explains a silent worker.
	answerTimeout = 2 * time.Second
)

// jobIDs maps the ids under which a worker runs tasks to their ids in the job. These differ in a retry.
type jobIDs map[tasks.ID]tasks.ID

// Of measures the running tasks of a list, and orders the result by id.
func (s *Service) Of(ctx context.Context, list []api.TaskStatus) []api.TaskUsage {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()

	workers := runningByWorker(list)
	answers := make(chan []api.TaskUsage)
	for node, ids := range workers {
		go func() { answers <- ids.translate(s.ofWorker(ctx, node, slices.Collect(maps.Keys(ids)))) }()
	}

	var all []api.TaskUsage
	for range workers {
		all = append(all, <-answers...)
	}

	slices.SortFunc(all, func(a, b api.TaskUsage) int { return a.ID.Compare(b.ID) })
	return all
}

// runningByWorker groups the tasks whose programs are running by worker. It includes only the first
// maxWorkers workers.
func runningByWorker(list []api.TaskStatus) map[string]jobIDs {
	workers := map[string]jobIDs{}
	for i := range list {
		t := &list[i]
		if t.State != tasks.StateRunning || t.Phase != "" {
			continue
		}

		if workers[t.WorkerID] == nil {
			if len(workers) == maxWorkers {
				continue
			}
			workers[t.WorkerID] = jobIDs{}
		}
		workers[t.WorkerID][cmp.Or(t.Retry, t.ID)] = t.ID
	}
	return workers
}

// translate replaces the task ids in a worker's response with their ids in the job. It drops tasks
// that the worker wasn't asked about.
func (ids jobIDs) translate(answer []api.TaskUsage) []api.TaskUsage {
	var list []api.TaskUsage
	for _, u := range answer {
		if id, asked := ids[u.ID]; asked {
			u.ID = id
			list = append(list, u)
		}
	}
	return list
}

// ofWorker returns the usage of tasks on one worker, or why it is unknown.
func (s *Service) ofWorker(ctx context.Context, node string, ids []tasks.ID) []api.TaskUsage {
	if node == s.Self {
		return s.local(ctx, ids)
	}

	var list []api.TaskUsage
	call := membercall.Call{Method: http.MethodPost, Node: node, Path: Path, Body: ids, MaxAnswerBytes: maxBodyBytes}

	if err := call.Do(ctx, s.Client, &list); err != nil {
		return unmeasured(ids, api.UnmeasuredNoAnswer)
	}
	return list
}
