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

// CutShort returns the error to report when a job's event stream breaks before its tasks have
// ended. job is the job's ID. Pass the full ID if the job may have been submitted on another host.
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
	// SayAfter is how long the command waits for the agent before it tells the user.
	SayAfter = jobstream.SayAfter
)

// NoteWaiting warns the user that the command is waiting for the agent that has a job. job is the
// ID to display (its ShownID), and failure is the error from the last request.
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

// SubmitterPatience is how long the command that submitted a job waits for its agent to return.
// If the keepers have the job, submit waits for RestartPatience instead.
const SubmitterPatience = 30 * time.Second

// NewResumer returns a Resumer that warns the user when it has to wait for a job's agent. job is
// the ID to display (its ShownID).
func NewResumer(e *cmdutil.Env, job tasks.ID, patience time.Duration) *jobstream.Resumer {
	return &jobstream.Resumer{Patience: cmp.Or(e.Patience, patience), Waiting: func(err error) { NoteWaiting(e, job, err) }}
}

// Opener opens the events of a run or a task, as client.Client.FollowRun does.
type Opener func(context.Context, tasks.ID) (*client.Stream, error)

// Resumed wraps the event stream of a job or task, so that it is reopened with open whenever the
// connection breaks.
func Resumed(e *cmdutil.Env, stream *client.Stream, id tasks.ID, open Opener) *jobstream.Events {
	submitted := stream.Submitted()
	return &jobstream.Events{
		Resumer:    NewResumer(e, submitted.ShownID(), RestartPatience),
		Stream:     stream,
		Interrupts: true,
		Open:       func(ctx context.Context) (jobstream.Stream, error) { return open(ctx, id) },
	}
}

// Explain turns Job.Broken into an error for the user. If the connection to the agent was lost, it
// adds a hint that the job may still be running. It returns nil if broken is nil.
func Explain(broken error, run tasks.ID) error {
	if broken == nil || !jobstream.Restarting(broken) || cmdutil.HasCode(broken, api.CodeOwnerAway) {
		return broken
	}
	return CutShort(broken, run.String())
}
