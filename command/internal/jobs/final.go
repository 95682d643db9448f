package jobs

import (
	"context"
	"fmt"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/client/jobstream"
	"github.com/scagent/scagent/tasks"
)

// finalOverview returns a job after its last event. It waits for an agent that has gone just after that event.
func finalOverview(ctx context.Context, cl *client.Client, resumer *jobstream.Resumer, id tasks.ID) (api.RunOverview, error) {
	for {
		run, err := cl.Run(ctx, id)
		if !jobstream.IsAgentAway(err) {
			return run, err
		}
		if err := resumer.BackOff(ctx, err); err != nil {
			return run, err
		}
	}
}

// CheckNoInputIsLeft returns an error for a job that has not succeeded although all results that the caller has read
// are successes. If the job still accepts inputs, its agent was killed before it had stored the end of the list.
func CheckNoInputIsLeft(id tasks.ID, job *api.RunSummary) error {
	switch {
	case job.Found:
		return nil
	case job.Growing:
		return fmt.Errorf("job %s is waiting for more inputs, because its agent restarted; hint: follow it with: scagent wait %[1]s", id.Short())
	case !job.Interrupted:
		return nil
	case job.Unsent > 0:
		return fmt.Errorf("job %s was interrupted before its last input; hint: run the rest with: scagent retry %[1]s", id.Short())
	}
	return fmt.Errorf("job %s was interrupted before its last input; hint: run scagent map on the remaining inputs", id.Short())
}
