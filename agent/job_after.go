package agent

import (
	"context"
	"errors"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// otherJobs implements master.Jobs, through which the master learns about jobs that it waits for.
// It asks the job service, which finds the agent that stores each job.
type otherJobs struct{ a *Agent }

func (j otherJobs) State(ctx context.Context, id tasks.ID) (master.Summary, error) {
	r, err := j.a.overviewOf(ctx, id)
	return master.Summary{
		Name: r.Name,
		Line: r.Command,
		Counts: master.Counts{
			Queued:    r.Queued,
			Running:   r.Running,
			Done:      r.Done,
			Failed:    r.Failed,
			Cancelled: r.Cancelled,
			Lost:      r.Lost,
		},
		Growing:     r.Growing,
		Interrupted: r.Interrupted,
		Search:      r.Search,
		Found:       r.Found,
		RetryOf:     r.RetryOf,
	}, keepAwaiting(err)
}

// keepAwaiting strips the code from a CodeOwnerAway error, so that the master asks about the job
// again later instead of giving up. This applies even if the agent that stores the job is no longer
// a known member, because it may just have been down for a long time.
func keepAwaiting(err error) error {
	var rejected *api.Error
	if errors.As(err, &rejected) && rejected.Code == api.CodeOwnerAway {
		return errors.New(rejected.Message)
	}
	return err
}

// travelTime returns the extra time to allow in timeouts for the network delay to the agent that
// stores job id.
func (j otherJobs) travelTime(id tasks.ID) (longest time.Duration) {
	owners, _ := jobs.OwnersOf(j.a.KnownMembers(), id)
	for _, node := range owners {
		longest = max(longest, j.a.conns.TravelTime(node))
	}
	return longest
}
