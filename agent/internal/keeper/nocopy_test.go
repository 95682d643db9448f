package keeper

import (
	"errors"
	"os"
	"testing"
	"time"
)

func TestReportNamesTheOnlyKeeperWithACopy(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		c.write(record(1, "one"))
		time.Sleep(time.Second)
		for _, h := range c.hosts {
			h.kill()
		}
		for _, h := range c.hosts[:2] {
			c.must(os.RemoveAll(h.dir))
			h.announced.Store(false)
		}
		for _, h := range c.hosts {
			h.start()
		}
		time.Sleep(10 * time.Second)

		wantError(t, errors.New(c.report().Problem), "k1 and k2 have no copy of the jobs; hint: run scagent keep -recover on k3")
		c.must(c.hosts[2].process.Load().Recover(t.Context()))
		c.wantRecord(1, "one")
	})
}
