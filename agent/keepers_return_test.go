package agent_test

import (
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/test/harness/suite"
)

// replaceAndEnd makes n4 the only keeper, and then ends the keepers. It does not need n1.
func (p *keptPool) replaceAndEnd() {
	p.t.Helper()
	for _, r := range []api.KeepRequest{{Hosts: []string{"n4"}}, {None: true}} {
		time.Sleep(time.Minute)
		if err := p.Agent(4).Keep(p.t.Context(), r); err != nil {
			p.t.Fatal(err)
		}
	}
	time.Sleep(time.Minute)
}

// wantEndLearned checks that n1 has set its copy aside, and that n1 and n4 accept detached jobs.
func (p *keptPool) wantEndLearned() {
	p.t.Helper()
	p.wantNoKeepers()
	if aside := p.Agent(1).Keepers(p.t.Context()).SetAside; len(aside) != 1 {
		p.t.Errorf("n1 has set aside %+v, want its copy", aside)
	}

	_, err := local(p.t, p.Cluster, 4).Submit(p.t.Context(), api.SubmitRequest{Task: napTask(2)})
	if err != nil {
		p.t.Errorf("a job on n4: %v", err)
	}
}

func TestReplacedKeeperLearnsOfEndFromUnknownSuccessor(t *testing.T) {
	t.Parallel()
	for name, lost := range map[string][]int{
		"former keepers run":    nil,
		"former keeper is lost": {3},
	} {
		t.Run(name, func(t *testing.T) {
			suite.ThoroughUnless(t, lost == nil)
			inLastingPool(t, 4, func(t *testing.T, p *keptPool) {
				p.keep("n1", "n2", "n3")
				p.Kill(1)
				p.replaceAndEnd()
				for _, i := range lost {
					p.Kill(i)
				}
				time.Sleep(15 * time.Minute) // no member lists the member pool as left any more

				p.Restart(t, 1)
				time.Sleep(time.Minute)
				p.wantEndLearned()
			})
		})
	}
}

func TestReplacedKeeperLearnsOfEndAfterPartition(t *testing.T) {
	suite.Thorough(t)
	t.Parallel()
	inLastingPool(t, 4, func(t *testing.T, p *keptPool) {
		p.keep("n2", "n1", "n3")
		for i := 2; i <= 4; i++ {
			p.Cut(1, i)
		}
		p.replaceAndEnd()
		time.Sleep(15 * time.Minute) // only n1 still lists the member pool, as failed

		for i := 2; i <= 4; i++ {
			p.Heal(1, i)
		}
		time.Sleep(3 * time.Minute)
		p.wantEndLearned()
	})
}
