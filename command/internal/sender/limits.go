package sender

import (
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/once"
)

// NoteLimits says if the limits of an accepted job cover less than the user may expect. Either
// case can be intended, so each note appears only once.
func NoteLimits(e *cmdutil.Env, o *cmdutil.Common, job *api.OptionsSpec, run *api.Submitted) {
	if o.Quiet || !job.HasLimits() {
		return
	}
	agent := run.Run.Owner()

	if run.LimitsPerHost && once.IsNew(e, "limits per host", agent) {
		e.Note("this pool has no keepers, so each host counts only its own jobs toward a -limit" +
			"; hint: to share limits between hosts, see: scagent help keep")
	}

	backlog := run.BacklogLimit
	for _, limit := range *job.Limits {
		if limit.Name != backlog.Name || limit.Per != backlog.Per {
			continue
		}
		if once.IsNew(e, "backlog limit", agent, backlog.String(), limit.String()) {
			e.Note("your earlier jobs still run with the limit %s; hint: to give them the new number, run: scagent change -limit %s", backlog, limit)
		}
	}
}
