//go:build integration

package scenarios

import (
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestExplicitLeaseKeepsItsTiming(t *testing.T) {
	for _, c := range []struct {
		name    string
		keepers []string
		lease   time.Duration // 0: the default
		fixed   bool
		want    time.Duration
	}{
		{name: "none", want: 2 * time.Minute},
		{name: "equal to the default", fixed: true, want: 3 * time.Second},
		{name: "another in the Go API", lease: 20 * time.Second, want: 20 * time.Second},
		{name: "with keepers", keepers: []string{"n4"}, fixed: true, want: 3 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			suite.ThoroughUnless(t, c.keepers == nil)
			setLease := func(_ int, cfg *agent.Config) {
				cfg.FixedLease = c.fixed
				if c.lease != 0 {
					cfg.Lease = c.lease
				}
			}

			inSavingPool(t, c.keepers, func(t *testing.T, p *savingPool) {
				p.run(0, "submit -q -detach train")
				first := p.next("")
				time.Sleep(8 * time.Minute)

				p.isolate(first.node)
				began := time.Now()
				p.next("")

				latest := c.want + c.want/3 + time.Second // a dial must fail first, which takes a third of the lease
				if took := time.Since(began); took < c.want/2 || took > latest {
					t.Errorf("the second attempt starts after %v of silence, want about %v", took, c.want)
				}
			}, setLease)
		})
	}
}
