package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/client/jobstream"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
)

// CutShort is the error of a stream that broke before the tasks of a job had ended. job is its ID,
// which must be the full one if the job may have been submitted on another host.
func CutShort(broken error, job string) error {
	if broken == nil || errors.Is(broken, io.EOF) {
		broken = errors.New("lost the connection to the agent")
	}
	return fmt.Errorf("%w; hint: the job may still be running, so check it with: scagent status %s", broken, job)
}

const (
	// RestartPatience is how long the agent of this host, or the agent that owns the tasks,
	// may take to restart.
	RestartPatience = jobstream.RestartPatience
	// SayAfter is when a message says that the command waits for the agent.
	SayAfter = jobstream.SayAfter
)

// NoteWaiting says that the command waits for an answer about a job, which it names by its ShownID.
// failure is that of the last request.
func NoteWaiting(e *cmdutil.Env, job tasks.ID, failure error) {
	switch {
	case api.IsAboutKeepers(failure):
		e.Warn("can't reach job %s, so waiting for the keepers' leader; hint: check the keepers with: scagent keep", job.Short())
	case errors.As(failure, new(*api.Error)):
		e.Warn("the agent that has job %s is unavailable, so waiting for it to return", job.Short())
	default:
		e.Warn("lost the connection to the local agent, so waiting for it to return (job %s)", job.Short())
	}
}

// SubmitterPatience is how long the command that has submitted a job waits for its agent.
const SubmitterPatience = 30 * time.Second

// NewResumer returns a Resumer that says when it waits for the agent of a job. job is its ShownID.
func NewResumer(e *cmdutil.Env, job tasks.ID, patience time.Duration) *jobstream.Resumer {
	return &jobstream.Resumer{Patience: cmp.Or(e.Patience, patience), Waiting: func(err error) { NoteWaiting(e, job, err) }}
}

// Opener opens the events of a run or a task, as client.Client.FollowRun does.
type Opener func(context.Context, tasks.ID) (*client.Stream, error)

// Resumed continues a stream of id after each break, with open.
func Resumed(e *cmdutil.Env, stream *client.Stream, id tasks.ID, open Opener) *jobstream.Events {
	submitted := stream.Submitted()
	return &jobstream.Events{
		Resumer:    NewResumer(e, submitted.ShownID(), RestartPatience),
		Stream:     stream,
		Interrupts: true,
		Open:       func(ctx context.Context) (jobstream.Stream, error) { return open(ctx, id) },
	}
}

// Explain returns the error for Job.Broken, which may be nil.
func Explain(broken error, run tasks.ID) error {
	if broken == nil || !jobstream.Restarting(broken) || cmdutil.HasCode(broken, api.CodeOwnerAway) {
		return broken
	}
	return CutShort(broken, run.String())
}
