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
	// searchPause is the delay between searches for the tasks of cancelled calls. The search is
	// repeated because such a task may not have reached the agent yet.
	searchPause = 20 * time.Millisecond
	// pageTasks is the page size for listing tasks.
	pageTasks = 1000
	// parallelCancels is how many cancel requests are sent at once, so that the agent can combine
	// their disk writes.
	parallelCancels = 32
)

// stopCancelled asks the agent to stop the tasks of cancelled calls, until ctx ends. The calls are
// answered later, when the results of those tasks are received.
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

// findCancelled returns the tasks that must be stopped, grouped by state. It has to list the tasks,
// because the batch's events may not give a task's ID until the task ends. On error, it returns the
// tasks found so far.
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
