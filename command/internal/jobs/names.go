package jobs

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
)

// The search for a name only improves an error, so it is short.
const (
	maxSearchedRuns   = 1000
	nameSearchTimeout = 3 * time.Second
)

// explainName returns the error for an operand that ends no id. If a job has the operand as its name, the error has the
// id of that job. Otherwise it is unknown, the error of the agent.
func explainName(ctx context.Context, cl *client.Client, name string, unknown error) error {
	ctx, cancel := context.WithTimeout(ctx, nameSearchTimeout)
	defer cancel()

	runs, err := cl.Runs(ctx, maxSearchedRuns)
	if err != nil {
		return unknown
	}
	runs = slices.DeleteFunc(runs, func(r api.RunSummary) bool { return r.Name != name })
	if len(runs) == 0 {
		return unknown
	}

	// The runs of a schedule have its name too.
	slices.Reverse(runs)
	what, job := "job", &runs[0]
	for i := range runs {
		if IsListedSchedule(&runs[i]) {
			what, job = "schedule", &runs[i]
			break
		}
	}

	return &api.Error{
		Code:    api.CodeUnknownTask,
		Status:  http.StatusNotFound,
		Message: fmt.Sprintf("%q is a name, not an id; the newest %s with that name is %s", name, what, ListedID(job)),
	}
}
