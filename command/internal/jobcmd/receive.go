package jobcmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/tasks"
)

// NewReceiver returns a Receiver that downloads the result files of a stored job or task. It fills
// in the agent, the job and the options from o, and takes the other settings from c.
func NewReceiver(ctx context.Context, cl *client.Client, o *FetchOptions, id tasks.ID, s *api.Submitted, c delivery.Config) (*delivery.Receiver, error) {
	info, err := cl.Info(ctx)
	if err != nil {
		return nil, err
	}

	c.Agent = cl
	c.Always = o.Always
	c.Dir = o.OutDir
	c.DirIsChosen = o.Flags.IsSet("out-dir")
	c.AsSubmitted = o.AsSubmitted

	c.Job = delivery.Job{ID: id, Submitted: s, User: api.IdentityOf(&info), JoblogRow: rowForResume}
	c.Job.IsFromHere = strings.HasPrefix(info.ID, id.Owner()) || s.From == info.ID
	if !c.Job.IsFromHere { // a former name of this host may now belong to another host
		c.Job.User.Hosts = nil
	}
	return delivery.New(c), nil
}

// rowForResume returns the job log row for a result of map -project, which tells a resumed map not
// to run that task again. It returns "" if the job has no such log.
func rowForResume(e *api.StreamEvent) string {
	if origin := e.Result.Origin; origin == nil || origin.Project == nil || origin.Project.Joblog == "" {
		return ""
	}

	in := inputOf(e)
	return follow.JoblogRow{Seq: in.Seq, Command: in.Command}.Line(e.Result, 0)
}

// Receive writes the files of a task's result to disk, and prints any warnings about them.
func Receive(ctx context.Context, e *cmdutil.Env, r *delivery.Receiver, event *api.StreamEvent) error {
	t := event.Result
	if dropped := outcome.DroppedFiles(t); dropped != "" {
		return fmt.Errorf("task %s was cancelled, and %s", t.ID.Short(), dropped)
	}

	notes, err := r.ReceiveResult(ctx, event)
	for _, n := range delivery.NotesBeyondNotice(t, notes) {
		e.Warn("task %s: %s", t.ID.Short(), n)
	}
	return err
}
