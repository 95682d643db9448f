package agent_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/test/harness/suite"
)

// inLastingPool is inKeptPool with agents that keep their state over a restart.
func inLastingPool(t *testing.T, n int, test func(t *testing.T, p *keptPool), opts ...any) {
	inKeptPool(t, n, test, append([]any{agenttest.KeepState(t)}, opts...)...)
}

// submitNap submits a detached job on n1.
func (p *keptPool) submitNap() (api.Submitted, error) {
	return local(p.t, p.Cluster, 1).Submit(p.t.Context(), api.SubmitRequest{Task: napTask(1)})
}

// wantNoKeepers checks that n1 keeps a job itself.
func (p *keptPool) wantNoKeepers() {
	p.t.Helper()
	if s, err := p.submitNap(); err != nil || s.From != "" {
		p.t.Errorf("the job is from %q, %v; want it on this host", s.From, err)
	}
	if k := p.Agent(1).Keepers(p.t.Context()); len(k.Keepers) > 0 {
		p.t.Errorf("the keepers are %+v, want none", k)
	}
}

// restartAlone switches n1 and its keeper n2 off, and starts n1.
func (p *keptPool) restartAlone() {
	p.Kill(1)
	p.Kill(2)
	p.Restart(p.t, 1)
}

func TestHostThatStartsBeforeKeepersRejectsJobs(t *testing.T) {
	t.Parallel()
	inLastingPool(t, 2, func(t *testing.T, p *keptPool) {
		p.keep("n2")
		p.restartAlone()

		_, err := p.submitNap()
		hasCode(t, err, http.StatusServiceUnavailable, api.CodeNoMajority, "n2", "force-leave pool")
		hasCode(t, p.Agent(1).Keep(t.Context(), api.KeepRequest{Hosts: []string{"n1"}}), http.StatusConflict, api.CodeCannotKeep, "n2")

		p.Restart(t, 2)
		if s, err := p.submitNap(); err != nil || s.From == "" {
			t.Errorf("the job is from %q, %v; want it with the keepers", s.From, err)
		}
	})
}

func TestHostRemembersKeepersThatAreNoLongerListed(t *testing.T) {
	suite.Thorough(t)
	t.Parallel()
	inLastingPool(t, 2, func(t *testing.T, p *keptPool) {
		p.keep("n2")
		p.Kill(2)
		time.Sleep(2 * time.Hour)
		if members := p.Agent(1).Members(); len(members) > 1 {
			t.Fatalf("%d members are still listed", len(members))
		}

		_, err := p.submitNap()
		hasCode(t, err, http.StatusServiceUnavailable, api.CodeNoMajority, "n2")
	})
}

func TestForceLeaveForgetsRememberedKeepers(t *testing.T) {
	t.Parallel()
	inLastingPool(t, 2, func(t *testing.T, p *keptPool) {
		p.keep("n2")
		p.restartAlone()

		if m, err := local(t, p.Cluster, 1).ForceLeave(t.Context(), "pool"); err != nil || m.Name != "pool" {
			t.Fatalf("ForceLeave = %+v, %v", m, err)
		}
		p.wantNoKeepers()

		p.restartAlone()
		p.wantNoKeepers()
	})
}

func TestForceLeaveOnAnotherHostForgetsKeepers(t *testing.T) {
	t.Parallel()
	inLastingPool(t, 3, func(t *testing.T, p *keptPool) {
		p.keep("n2")
		p.Kill(2)
		time.Sleep(time.Minute)

		if _, err := local(t, p.Cluster, 3).ForceLeave(t.Context(), "pool"); err != nil {
			t.Fatal(err)
		}
		p.awaitNoKeepers(1)
		p.wantNoKeepers()
	})
}

func TestHostForgetsKeepersThatEndedWhileItWasOff(t *testing.T) {
	t.Parallel()
	inLastingPool(t, 2, func(t *testing.T, p *keptPool) {
		p.keep("n2")
		p.Kill(1)
		if err := p.Agent(2).Keep(t.Context(), api.KeepRequest{None: true}); err != nil {
			t.Fatal(err)
		}

		p.Kill(2) // so that no member lists the member pool as left
		p.Restart(t, 2)
		p.Restart(t, 1)
		p.wantNoKeepers()
	})
}

func TestHostLearnsOfSuccessorsFromFormerKeeper(t *testing.T) {
	t.Parallel()
	inLastingPool(t, 3, func(t *testing.T, p *keptPool) {
		p.keep("n2")
		p.Kill(1)
		if err := p.Agent(2).Keep(t.Context(), api.KeepRequest{Hosts: []string{"n3"}}); err != nil {
			t.Fatal(err)
		}
		p.awaitOnlyKeepers("n3")
		time.Sleep(20 * time.Second) // n2 still remembers n3 later

		p.Kill(2)
		p.Kill(3)
		p.Restart(t, 2)
		p.Restart(t, 1)
		_, err := p.submitNap()
		hasCode(t, err, http.StatusServiceUnavailable, api.CodeNoMajority, "n3")
	})
}

func TestHostOfAnotherPoolForgetsKeepers(t *testing.T) {
	t.Parallel()
	otherSecret, _ := files(t, secret.New())
	for name, move := range map[string]func(int, *agent.Config){
		"cluster": func(_ int, cfg *agent.Config) { cfg.Cluster = "other" },
		"secret":  otherSecret,
	} {
		t.Run(name, func(t *testing.T) {
			moved := false
			inLastingPool(t, 2, func(t *testing.T, p *keptPool) {
				p.keep("n2")
				moved = true
				p.restartAlone()
				p.wantNoKeepers()
			}, func(i int, cfg *agent.Config) {
				if moved {
					move(i, cfg)
				}
			})
		})
	}
}

func TestTwoSetsOfKeepersAreReportedAndHideNoJob(t *testing.T) {
	t.Parallel()
	inLastingPool(t, 1, func(t *testing.T, p *keptPool) {
		p.keep("n1")
		first, err := p.submitNap()
		if err != nil {
			t.Fatal(err)
		}
		p.awaitDone(first.Run, 1)
		p.Kill(1)

		other := p.Add(t)
		if err := p.Agent(other).Keep(t.Context(), api.KeepRequest{Hosts: []string{"n2"}}); err != nil {
			t.Fatal(err)
		}
		if _, err := local(t, p.Cluster, other).Submit(t.Context(), api.SubmitRequest{Task: napTask(2)}); err != nil {
			t.Fatal(err)
		}
		p.Restart(t, 1)
		third := p.Add(t)
		p.awaitSets(2)
		p.awaitOnlyKeepers("n1", "n2")

		for i := 1; i <= third; i++ {
			c := local(t, p.Cluster, i)
			p.await(func() error { // a member pool is alive a moment before it answers
				if runs, err := c.Runs(t.Context(), 10); len(runs) != 2 {
					return fmt.Errorf("n%d lists %d runs, %v; want 2", i, len(runs), err)
				}
				return nil
			})
			if id, err := c.FindID(t.Context(), first.Run.Short()); id != first.Run {
				t.Errorf("n%d finds %s, %v; want %s", i, id, err, first.Run)
			}
		}
		d, err := p.Agent(third).Diagnose(t.Context(), nil)
		reportsSets := func(f api.Finding) bool {
			return strings.Contains(f.Text, "2 sets of keepers") && strings.Contains(f.Remedy, "keep -none")
		}
		if !slices.ContainsFunc(d.Findings, reportsSets) {
			t.Errorf("Diagnose = %+v, %v; want both sets with the remedy", d.Findings, err)
		}

		if err := p.Agent(other).Keep(t.Context(), api.KeepRequest{None: true}); err != nil {
			t.Fatal(err)
		}
		if k := p.awaitKeepers(1); k.Keepers[0].Name != "n1" || p.Agent(third).Keepers(t.Context()).Problem != "" {
			t.Errorf("the keepers are %+v, want only n1", k)
		}
	})
}

func TestDoctorNamesCopyThatWasSetAside(t *testing.T) {
	t.Parallel()
	inKeptPool(t, 3, func(t *testing.T, p *keptPool) {
		p.keep("n1", "n2", "n3")
		p.Cut(1, 3)
		p.Cut(2, 3)
		time.Sleep(10 * time.Second)
		if err := p.Agent(3).Keep(t.Context(), api.KeepRequest{Recover: true}); err != nil {
			t.Fatal(err)
		}
		p.Heal(1, 3)
		p.Heal(2, 3)

		namesCopy := func(line string) bool {
			return strings.HasPrefix(line, "n1 has set a copy") && strings.Contains(line, "pool-set-aside-")
		}
		time.Sleep(2 * time.Minute) // the hosts find each other again
		p.await(func() error {
			d, err := p.Agent(1).Diagnose(t.Context(), nil)
			if !slices.ContainsFunc(d.Checked, namesCopy) {
				return fmt.Errorf("Diagnose has checked %q, %v; want the directory of the copy", d.Checked, err)
			}
			return nil
		})
	})
}
