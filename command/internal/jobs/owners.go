package jobs

import (
	"context"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// onlyMine returns a client that lists only the jobs of this user.
func onlyMine(ctx context.Context, cl *client.Client) (*client.Client, error) {
	info, err := cl.Info(ctx)
	if err != nil {
		return nil, err
	}

	if info.Owner == "" {
		return nil, cmdutil.OldAgentError{What: "-mine"}
	}
	return cl.OwnedBy(info.Owner), nil
}

// otherOwners returns the owners of runs, except one, as a list for people.
func otherOwners(runs []api.RunSummary, self string) string {
	var others []string
	for _, r := range runs {
		if r.Owner != "" && r.Owner != self {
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
