package agent

import (
	"context"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/internal/replicas"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// A program stores its jobs itself while the keepers are unknown to it, or don't exist yet. If the
// keepers later have a job with the same key and function, the local one is its twin, and is ended
// unless it has started. A schedule is a twin whatever its definition, unless it is for another host.

// watchKeepersForTwins ends the twins whenever this agent meets the keepers' node.
func (a *Agent) watchKeepersForTwins(context.Context) error {
	if a.document.Program == "" {
		return nil
	}

	a.wg.Go(func() {
		for change := range a.WatchMembers(a.ctx) {
			isKeepers := len(jobs.PoolsOf([]membership.Member{change.Member})) > 0
			if isKeepers && change.Kind == membership.MemberJoined {
				a.endTwins(a.ctx, change.Member.ID)
			}
		}
	})
	return nil
}

func (a *Agent) endTwins(ctx context.Context, keepers string) {
	isReady := func() bool { return (*jobs.Owners)(a.owners).TakesJobs(ctx, keepers) }

	for _, owner := range a.siblings.agentsOr(a) {
		keys := owner.master.OpenKeys()
		if len(keys) > 0 && !wake.Until(ctx, time.Second, siblingPatience, isReady) {
			return
		}
		for _, key := range keys {
			a.endTwin(ctx, owner, key)
		}
	}
}

// endTwin cancels the job that has key in the agent owner, if it is a twin, and reports whether it did.
func (a *Agent) endTwin(ctx context.Context, owner *Agent, key string) bool {
	keepers, _ := jobs.PoolOf(a.pool.Members())
	if !keepers.Status.Present() || keepers.ID == "" {
		return false
	}

	local, isHeld := owner.master.JobWithKey(key)
	isWaitingCall := isHeld && local.IsWaiting && local.Kind == tasks.Function
	isOthersSchedule := local.Schedule != "" && !a.hasMade(local.Program)
	if !isWaitingCall || isOthersSchedule {
		return false
	}

	q := replicas.Question{Key: key, Line: local.Line, Schedule: local.Schedule}
	if local.Schedule != "" {
		q.ScheduleOf = &local.Program
		where := owner.master.QueryOf(local.ID)
		if _, isOfHost := replicas.OnlyHost(where); isOfHost {
			q.Where = where
		}
	}

	kept, err := a.askReplica(ctx, keepers.ID, q)
	if err != nil || kept.Job.IsZero() {
		return false
	}

	if _, err := owner.master.Cancel(local.ID, tasks.StopCancel); err != nil {
		a.logger.Warn("agent: can't end a job on this host that the keepers have too", "job", local.ID, "err", err)
		return false
	}

	what := "the job " + key
	if local.Schedule != "" {
		what = "the schedule " + strings.TrimPrefix(key, scheduleKeyPrefix)
	}
	warnAloud(a.cfg.Logger, "agent: ended "+what+" on this host ("+local.ID.Short()+"), because the keepers have it too ("+kept.Job.Short()+")")
	return true
}

// hasMade reports whether a schedule with the given tasks.Start.Program comes from a call of Every
// in this program.
func (a *Agent) hasMade(program string) bool {
	return program != "" && program == phrase.Line(a.cfg.Program)
}
