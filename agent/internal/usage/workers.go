package usage

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

const (
	// maxWorkers bounds the connections for one answer, which top and the page request again and again.
	maxWorkers = 32
	// answerTimeout is short, because scagent status is also the command that explains a silent worker.
	answerTimeout = 2 * time.Second
)

var errOldWorker = errors.New("the worker lacks the route")

// jobIDs maps the ids under which a worker runs tasks to their ids in the job. These differ in a retry.
type jobIDs map[tasks.ID]tasks.ID

// Of measures the running tasks of a list, and orders the result by id.
func (s *Service) Of(ctx context.Context, list []schema.TaskStatus) []schema.TaskUsage {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()

	workers := runningByWorker(list)
	answers := make(chan []schema.TaskUsage)
	for node, ids := range workers {
		go func() { answers <- ids.translate(s.ofWorker(ctx, node, slices.Collect(maps.Keys(ids)))) }()
	}

	var all []schema.TaskUsage
	for range workers {
		all = append(all, <-answers...)
	}

	slices.SortFunc(all, func(a, b schema.TaskUsage) int { return a.ID.Compare(b.ID) })
	return all
}

// runningByWorker returns the tasks whose programs run, for the first maxWorkers workers.
func runningByWorker(list []schema.TaskStatus) map[string]jobIDs {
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

// translate gives the answer of a worker the ids of the job. It drops tasks that the worker was not asked about.
func (ids jobIDs) translate(answer []schema.TaskUsage) []schema.TaskUsage {
	var list []schema.TaskUsage
	for _, u := range answer {
		if id, asked := ids[u.ID]; asked {
			u.ID = id
			list = append(list, u)
		}
	}
	return list
}

// ofWorker returns the usage of tasks on one worker, or why it is unknown.
func (s *Service) ofWorker(ctx context.Context, node string, ids []tasks.ID) []schema.TaskUsage {
	if node == s.Self {
		return s.local(ctx, ids)
	}

	list, err := s.request(ctx, node, ids)
	switch {
	case errors.Is(err, errOldWorker):
		return unmeasured(ids, schema.UnmeasuredOldWorker)
	case err != nil:
		return unmeasured(ids, schema.UnmeasuredNoAnswer)
	}
	return list
}

func (s *Service) request(ctx context.Context, node string, ids []tasks.ID) (list []schema.TaskUsage, _ error) {
	body, err := json.Marshal(ids)
	if err != nil {
		return nil, err
	}

	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+node+Path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Close = true // an idle connection would occupy a place at a relay

	res, err := s.Client.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()

	switch res.StatusCode {
	case http.StatusOK:
		err = json.NewDecoder(io.LimitReader(res.Body, maxBodyBytes)).Decode(&list)
		return list, err
	case http.StatusNotFound, http.StatusMethodNotAllowed:
		return nil, errOldWorker
	}
	return nil, errors.New(res.Status)
}
