package calls

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
)

const (
	// searchPause separates two searches for tasks. A cancelled task may still be on its way to the agent.
	searchPause = 20 * time.Millisecond
	// pageTasks is the number of tasks that one request lists.
	pageTasks = 1000
	// parallelCancels is the number of requests to cancel that are in flight. They share the agent's writes to its disk.
	parallelCancels = 32
)

// stopCancelled stops the tasks of cancelled calls, until ctx ends. Their results answer the calls.
func (s *session) stopCancelled(ctx context.Context) {
	for wake.Wait(ctx, s.ledger.cancelled) {
		for s.ledger.hasTasksToStop() && ctx.Err() == nil {
			// Queued tasks stop first. Otherwise they would start in the slots of the running ones.
			found := s.findCancelled(ctx)
			s.stopTasks(ctx, found[tasks.StateQueued])
			s.stopTasks(ctx, found[tasks.StateRunning])

			wake.Wait(ctx, time.After(searchPause))
		}
	}
}

// findCancelled looks up the tasks to stop, because the events of a batch name a task only at its end. After an error
// it returns those found so far.
func (s *session) findCancelled(ctx context.Context) map[tasks.State][]api.TaskStatus {
	run := s.batch.Run
	filter := client.Filter{States: []tasks.State{tasks.StateQueued, tasks.StateRunning}, After: run, Limit: pageTasks}

	found := map[tasks.State][]api.TaskStatus{}
	for {
		page, _ := s.client.Tasks(ctx, filter)
		for _, t := range page {
			if t.Run == run && s.ledger.mustStop(t.Index) {
				found[t.State] = append(found[t.State], t)
			}
		}

		if len(page) < pageTasks {
			return found
		}
		filter.After = page[len(page)-1].ID
	}
}

// stopTasks cancels tasks. If a request fails, the next search finds its task again.
func (s *session) stopTasks(ctx context.Context, list []api.TaskStatus) {
	var requests errgroup.Group
	requests.SetLimit(parallelCancels)

	for _, t := range list {
		requests.Go(func() error {
			_, err := s.client.Cancel(ctx, t.ID, tasks.StopCancel)
			if err == nil {
				s.ledger.markStopped(t.Index)
			}
			return err
		})
	}
	requests.Wait()
}
