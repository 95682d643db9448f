package jobcmd

import (
	"context"
	"fmt"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/client/jobstream"
	"github.com/scagent/scagent/tasks"
)

// finalOverview fetches the overview of a job after its last event. If the agent has gone away
// since that event, it waits for the agent to return.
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

// CheckNoInputIsLeft returns an error if a map job didn't run all of its inputs. Call it when all
// the results that you have read are successes. A job that still accepts inputs at that point had
// its agent killed before the end of the list was stored.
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
