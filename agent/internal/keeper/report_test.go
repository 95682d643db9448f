package keeper

import (
	"slices"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
)

func TestReportDuringElectionNamesNewLeader(t *testing.T) {
	inCluster(t, 4, func(t *testing.T, c *cluster) {
		c.keep(c.hosts[:3]...)
		old := c.leaderHost()

		// Each split vote prolongs the election, so the report waits for the old leader much longer than usual.
		asker := c.hosts[3]
		asker.kill()
		p := asker.newProcess()
		p.cfg.TravelTime = func(string) time.Duration { return time.Minute }
		c.must(p.Start())

		old.cut.Store(true)
		k := p.Report(t.Context())

		next := c.leaderHost()
		leads := func(h api.Keeper) bool { return h.State == api.KeeperLeader && h.Name == next.Name }
		if next == old || !slices.ContainsFunc(k.Keepers, leads) {
			t.Errorf("Report = %+v; want the new leader %s", k, next.Name)
		}
	})
}
