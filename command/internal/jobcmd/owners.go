package jobcmd

import (
	"context"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// onlyMine returns a client that lists only the jobs of this user.
func onlyMine(ctx context.Context, cl *client.Client) (*client.Client, error) {
	info, err := cl.Info(ctx)
	if err != nil {
		return nil, err
	}
	return cl.Mine(&info), nil
}

// noteJobsWithoutOwner warns about unfinished jobs from this host whose records have
// no owner. They may be this user's, but -mine can't select them.
func noteJobsWithoutOwner(ctx context.Context, e *cmdutil.Env, cl *client.Client) {
	info, _ := cl.Info(ctx) // the cancellation reports an agent that does not answer
	runs, _ := cl.Runs(ctx, maxListed)
	runs = slices.DeleteFunc(openFromHost(runs, info.ID), func(r api.RunSummary) bool { return r.Owner != "" })

	if n := len(runs); n > 0 {
		e.Warn("-mine skips %d %s stored without an owner; hint: cancel by ID instead, using the list from: scagent tasks", n, phrase.Plural(n, "job", "jobs"))
	}
}

// otherOwners returns the owners of runs other than self, separated by commas.
func otherOwners(runs []api.RunSummary, self ownership.Identity) string {
	var others []string
	for _, r := range runs {
		if r.Owner != "" && !self.IsCalled(r.Owner) {
			others = append(others, r.Owner)
		}
	}

	slices.Sort(others)
	return strings.Join(slices.Compact(others), ", ")
}

// cancellerOf returns a user who has cancelled one of the tasks, or "".
func cancellerOf(list []api.TaskStatus) string {
	for i := range list {
		if by := list[i].CancelledBy; by != "" {
			return by
		}
	}
	return ""
}
