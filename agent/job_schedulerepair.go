package agent

import (
	"context"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
)

// endLocalTwins cancels this host's duplicates of a schedule, if the keepers store that schedule.
// kept is its ID, and req is the request of the current call of Every. Duplicates come from an
// earlier call of Every, made when the keepers were unreachable or didn't exist yet.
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

		// Equal names mean equal definitions, because the name ends with a digest. Only schedules
		// made by Every have a program.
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
