package agent

import (
	"context"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
)

// endLocalTwins ends the schedules on this host that duplicate kept, if the keepers have that one. An earlier call of
// Every made them when it couldn't reach the keepers, or before the pool had any. req is the request of this call.
func (a *Agent) endLocalTwins(ctx context.Context, kept tasks.ID, req *api.SubmitRequest) {
	pool, _ := jobs.PoolOf(a.pool.Members())
	if isWithKeepers := pool.ID != "" && strings.HasPrefix(pool.ID, kept.Owner()); !isWithKeepers {
		return
	}

	key := req.Options.Key
	for _, owner := range a.siblings.agentsOr(a) {
		local, found := owner.master.KeysWithPrefix(key)[key]
		if !found {
			continue
		}

		// The job's name ends with a digest of its contents, and only Every sets a program.
		old, err := a.overviewOf(ctx, local)
		if err != nil || old.FinishedAt != nil || old.Name != req.Options.Name || !a.hasMade(old.Schedule) {
			continue
		}

		if _, err := a.cancelWith(ctx, local, tasks.StopCancel); err != nil {
			a.logger.Warn("agent: can't end a schedule on this host that the keepers have too", "schedule", local, "err", err)
			continue
		}
		warnAloud(a.cfg.Logger, "agent: ended the schedule "+strings.TrimPrefix(key, scheduleKeyPrefix)+
			" on this host ("+local.Short()+"), because the keepers have the same one ("+kept.Short()+")")
	}
}

// hasMade reports whether a schedule, which may be nil, comes from a call of Every in this program.
func (a *Agent) hasMade(s *api.Schedule) bool {
	return s != nil && s.Program != "" && s.Program == tasks.Line(a.cfg.Program)
}
