package keeper

import (
	"time"

	"github.com/scagent/scagent/agent/api"
)

// Retention limits how many finished jobs are kept, and for how long.
type Retention struct {
	Age   time.Duration
	Tasks int
	Bytes int64
}

func (s *Settings) reportedRetention() api.KeeperRetention {
	return api.KeeperRetention{Seconds: s.Retain.Seconds(), Tasks: s.RetainTasks, Bytes: s.RetainBytes}
}

// retentionPair is this host's own retention limits, together with the keepers' limits.
type retentionPair struct{ own, keepers Retention }

// warnOfOwnRetention warns about each retention limit set on this host that differs from the
// keepers' limit. It warns once after each change to either, using last to remember them.
func (r *replica) warnOfOwnRetention(last *retentionPair) {
	s := r.current().Settings
	if r.cfg.OwnRetention == nil || len(s.Wanted) == 0 {
		return
	}

	now := retentionPair{r.cfg.OwnRetention(), Retention{s.Retain, s.RetainTasks, s.RetainBytes}}
	if now == *last {
		return
	}
	*last = now

	warnIfUnused(r, "-retain", now.own.Age, now.keepers.Age)
	warnIfUnused(r, "-retain-tasks", now.own.Tasks, now.keepers.Tasks)
	warnIfUnused(r, "-retain-bytes", now.own.Bytes, now.keepers.Bytes)
}

func warnIfUnused[T int | ~int64](r *replica, flag string, own, keepers T) {
	if own != 0 && own != keepers {
		r.log().Warn("keeper: a setting of this host doesn't apply to the keepers' jobs (to apply it, choose the keepers again here with scagent keep)",
			"setting", flag, "own", own, "keepers", keepers)
	}
}
