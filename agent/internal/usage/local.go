// Package usage measures the processor time and memory of running tasks, on this host and on other workers. A worker
// measures only during a request, and nothing is stored.
package usage

import (
	"context"
	"encoding/json"
	"math"
	"net/http"
	"runtime"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/membercall"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/worker"
)

// Path is the route on a node's port. A POST takes a list of task ids, and the response covers only
// those tasks.
const Path = "/scagent/v1/usage"

// maxBodyBytes limits a request and its answer.
const maxBodyBytes = 1 << 20

// Service answers requests about usage. Its fields are constant.
type Service struct {
	Self   string         // id of this node
	Worker *worker.Worker // nil if this node isn't a worker
	Client *http.Client   // reaches other nodes by their ids
}

// ServeHTTP reports the usage of the requested tasks to another member. The router has already
// checked that the member may submit jobs.
func (s *Service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if membercall.RefuseBrowser(w, r) {
		return
	}

	var ids []tasks.ID
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxBodyBytes)).Decode(&ids); err != nil {
		http.Error(w, "invalid body: expected a JSON array of IDs", http.StatusBadRequest)
		return
	}

	membercall.Answer(w, s.local(r.Context(), ids))
}

// local measures the given tasks on this host. It leaves out tasks without a process here.
func (s *Service) local(ctx context.Context, ids []tasks.ID) []api.TaskUsage {
	if runtime.GOOS != "linux" {
		return unmeasured(ids, api.UnmeasuredPlatform)
	}

	list := []api.TaskUsage{}
	attempts := s.newestAttempts(ids)
	if len(attempts) == 0 {
		return list
	}

	usages := process.Measure(ctx)
	for id, attempt := range attempts {
		u, measured := usages.Of(workdir.Marks(&execution.Attempt{ID: id, N: attempt.Key.N}))
		if !measured {
			continue
		}

		list = append(list, api.TaskUsage{
			ID:          id,
			CPUPercent:  math.Round(100 * u.CPUs),
			CPUSeconds:  u.CPUTime.Seconds(),
			MemoryBytes: u.MemoryBytes,

			NoMemoryLimit: attempt.NoMemoryLimit,
		})
	}
	return list
}

// newestAttempts returns the newest attempt at each of the tasks that runs here.
func (s *Service) newestAttempts(ids []tasks.ID) map[tasks.ID]worker.Listed {
	if s.Worker == nil {
		return nil
	}

	attempts := map[tasks.ID]worker.Listed{}
	for _, l := range s.Worker.List() { // the oldest first
		if slices.Contains(ids, l.Key.Task) {
			attempts[l.Key.Task] = l
		}
	}
	return attempts
}

func unmeasured(ids []tasks.ID, why api.Unmeasured) []api.TaskUsage {
	list := make([]api.TaskUsage, len(ids))
	for i, id := range ids {
		list[i] = api.TaskUsage{ID: id, Unmeasured: why}
	}
	return list
}
