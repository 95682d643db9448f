package submit

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/command/internal/sender"
)

// prepareReuse sends the files of submit if its task must run. In a dry run it prints that task.
func prepareReuse(ctx context.Context, s *sender.Sender, o *Options, req *api.SubmitRequest) error {
	t := &s.Builder.Task
	found, err := o.reuser.Find(ctx, s, schema.ReusableRequest{Target: req.Target, Options: req.Options}, t)
	if err != nil {
		return err
	}

	why := o.reuser.WhyRun(t, t.CollectedOutputs())
	if found[0] {
		return nil
	}
	if why != "" {
		s.Env.InformOf(why)
	}

	if o.DryRun {
		return s.Env.Print(o.JSON, map[string]string{"command": t.Line()}, t.Line()+"\n")
	}
	return s.Builder.UploadDescribed(ctx)
}
