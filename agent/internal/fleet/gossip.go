package fleet

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
)

const (
	gossipTimeout = 10 * time.Second // someone else may have changed a host again, so the wait needs a limit
	gossipPoll    = 50 * time.Millisecond
)

// awaitGossip waits until this node's member list shows the change on each host that has made it. Otherwise a script
// that labels hosts and then selects them by that label would miss some.
func (s *Service) awaitGossip(ctx context.Context, change api.HostChange, outcomes []api.HostOutcome) {
	changed := map[string]bool{}
	for _, o := range outcomes {
		changed[o.ID] = o.Error == ""
	}
	isStale := func(m api.Member) bool { return changed[m.ID] && m.Status != "failed" && !shows(m, change) }

	ctx, cancel := context.WithTimeout(ctx, gossipTimeout)
	defer cancel()
	for slices.ContainsFunc(s.Members(), isStale) && wake.Wait(ctx, time.After(gossipPoll)) {
	}
}

// shows reports whether the entry of a member reflects a change.
func shows(m api.Member, change api.HostChange) bool {
	if change.Data != nil {
		// Apply only fails if the data has been replaced since. Both results are then empty, which
		// ends the wait.
		known, _ := new(api.DataChange).Apply(m.Data)
		wanted, _ := change.Data.Apply(m.Data)
		return bytes.Equal(known, wanted)
	}

	wantsTasks := m.Available || m.Reason != "" // with a reason, the host is willing but its state prevents tasks
	isWorker := slices.Contains(m.Roles, string(membership.RoleWorker))
	return !isWorker || wantsTasks == (!change.Drain && *change.Available.Available)
}
