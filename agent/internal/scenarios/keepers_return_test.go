//go:build integration

package scenarios

import (
	"testing"
	"time"

	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestReplacedKeeperLearnsOfEndFromUnknownSuccessor(t *testing.T) {
	t.Parallel()
	for name, lost := range map[string][]int{
		"former keepers run":    nil,
		"former keeper is lost": {3},
	} {
		t.Run(name, func(t *testing.T) {
			suite.ThoroughUnless(t, lost == nil)
			inLastingPool(t, 4, func(t *testing.T, p *agentlab.KeptPool) {
				p.Keep("n1", "n2", "n3")
				p.Kill(1)
				p.ReplaceAndEnd()
				for _, i := range lost {
					p.Kill(i)
				}
				time.Sleep(15 * time.Minute) // no member lists the member pool as left any more

				p.Restart(t, 1)
				time.Sleep(time.Minute)
				p.WantEndLearned()
			})
		})
	}
}

func TestReplacedKeeperLearnsOfEndAfterPartition(t *testing.T) {
	suite.Thorough(t)
	t.Parallel()
	inLastingPool(t, 4, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n2", "n1", "n3")
		for i := 2; i <= 4; i++ {
			p.Cut(1, i)
		}
		p.ReplaceAndEnd()
		time.Sleep(15 * time.Minute) // only n1 still lists the member pool, as failed

		for i := 2; i <= 4; i++ {
			p.Heal(1, i)
		}
		time.Sleep(3 * time.Minute)
		p.WantEndLearned()
	})
}
