package submit

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/tasks/store/release"
)

// checkExpected makes up for masters up to release 9, which ignore -expect with -on. A detached job may go to such a keeper,
// so this host's agent checks it first with a dry run. If that agent is too old as well, the user gets a warning.
func checkExpected(ctx context.Context, s *sender.Sender, o *Options, req *api.SubmitRequest) error {
	if len(req.Target.On) == 0 || req.Options.Expect == 0 && !req.Options.ExpectAll {
		return nil
	}
	if !s.AgentHas(release.ExpectWithNames) {
		s.Env.Warn("this host's agent is too old to check -expect with -on; hint: upgrade and restart it")
		return nil
	}
	if !o.Detach || o.RunOptions.Key != "" { // a key may select an earlier job, which needs no hosts
		return nil
	}

	return submitWhenMatched(s, req, func(r api.SubmitRequest) error {
		dry, err := s.Client.DryRun(ctx, r)
		if err == nil && dry.Error != nil && cmdutil.HasCode(dry.Error, api.CodeNoMatch) {
			return dry.Error
		}
		return nil // the submission reports any other error
	})
}
