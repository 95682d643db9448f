package submit

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/reuse"
)

// prepareReuse asks the agent for a reusable result, and uploads the task's files only if it may
// have to run. In a dry run, it prints the task instead, unless it would be reused.
func prepareReuse(ctx context.Context, s *sender.Sender, o *Options, req *api.SubmitRequest) error {
	t := &s.Builder.Task
	why := o.reuser.WhyRun(t, outputs.Collected(t))

	described := *t
	c, err := o.reuser.Describe(s.Builder, &taskbuild.Item{Task: &described}, nil)
	if err != nil {
		return err
	}
	if err := o.reuser.Find(ctx, s, api.ReusableRequest{Target: req.Target, Options: req.Options}, c); err != nil {
		return err
	}

	if unseen := o.reuser.UnseenNotice(c); unseen != "" {
		s.Env.WarnOf(unseen)
	}
	if why != "" && !c.IsFound {
		s.Env.NoteOf(why)
	}
	if o.DryRun {
		return printUnlessReused(s.Env, o, c)
	}

	if c.NeedsFiles {
		if err := s.Builder.UploadDescribed(ctx); err != nil {
			return err
		}
	}
	return c.Mark(ctx, s, t)
}

func printUnlessReused(e *cmdutil.Env, o *Options, c *sender.Candidate) error {
	var tally reuse.Tally
	c.CountIn(&tally)
	defer e.Status("%s", tally.Forecast())

	if c.IsFound {
		return nil
	}
	return e.Print(o.JSON, map[string]string{"command": c.Task.Line()}, c.Task.Line()+"\n")
}
