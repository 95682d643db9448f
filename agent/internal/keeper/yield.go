package keeper

import (
	"context"
	"time"

	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// yieldPatience is how long a new leader that cannot read all records waits for a newer keeper. Keepers often start
// together, and the newer one may have to catch up.
const yieldPatience = 10 * time.Second

// YieldUnlessReadable transfers leadership to a newer keeper if the master m couldn't read all the
// records, and then returns ErrDeposed. The keepers' node calls it before contacting workers,
// because they would stop any tasks that the master doesn't know.
func (t *Term) YieldUnlessReadable(ctx context.Context, m Master) error {
	if m.ReadsAll() {
		return nil
	}

	for began := time.Now(); time.Since(began) < yieldPatience; {
		v := t.inspectKeepers(ctx)
		if !t.hasNewerKeeper(v) {
			break
		}

		t.yield(v)
		if !wake.Wait(ctx, time.After(reconcileInterval)) {
			return ErrDeposed
		}
	}
	return nil
}

// hasNewerKeeper reports whether a keeper has a later release than this host, or had one when it answered last.
func (t *Term) hasNewerKeeper(v *view) bool {
	for _, number := range releasesOf(v.hosts(), v.statuses, v.Releases) {
		if number > t.r.cfg.Release {
			return true
		}
	}
	return false
}

// yield asks Raft to transfer leadership to the successor with the newest release. It does so only
// if that release is newer than this host's, so that keepers don't pass leadership around over a
// record that none of them can read.
func (t *Term) yield(v *view) {
	var next member
	newest := t.r.cfg.Release
	for m, s := range v.successors(t.r.ID) {
		if s.Release > newest {
			next = m
			newest = s.Release
		}
	}
	if next.ID == 0 {
		return
	}

	t.r.log().Warn("keeper: handing over leadership, because this scagent is too old to read some jobs", logs.Quoted("to", next.Name))
	t.r.post(func() { t.r.node.TransferLeader(next.ID) })
}
