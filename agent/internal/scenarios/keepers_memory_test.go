//go:build integration

package scenarios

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
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/test/harness/suite"
)

// inLastingPool is inKeptPool with agents that keep their state over a restart.
func inLastingPool(t *testing.T, n int, test func(t *testing.T, p *agentlab.KeptPool), opts ...any) {
	agentlab.InKeptPool(t, n, test, append([]any{agenttest.KeepState(t)}, opts...)...)
}

func TestHostThatStartsBeforeKeepersRejectsJobs(t *testing.T) {
	t.Parallel()
	inLastingPool(t, 2, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n2")
		p.RestartAlone()

		_, err := p.SubmitNap()
		hasCode(t, err, http.StatusServiceUnavailable, api.CodeNoMajority, "n2", "force-leave pool")
		hasCode(t, p.Agent(1).Keep(t.Context(), api.KeepRequest{Hosts: []string{"n1"}}), http.StatusConflict, api.CodeCannotKeep, "n2")

		p.Restart(t, 2)
		if s, err := p.SubmitNap(); err != nil || s.From == "" {
			t.Errorf("the job is from %q, %v; want it with the keepers", s.From, err)
		}
	})
}

func TestHostRemembersKeepersThatAreNoLongerListed(t *testing.T) {
	suite.Thorough(t)
	t.Parallel()
	inLastingPool(t, 2, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n2")
		p.Kill(2)
		time.Sleep(2 * time.Hour)
		if members := p.Agent(1).Members(); len(members) > 1 {
			t.Fatalf("%d members are still listed", len(members))
		}

		_, err := p.SubmitNap()
		hasCode(t, err, http.StatusServiceUnavailable, api.CodeNoMajority, "n2")
	})
}

func TestForceLeaveForgetsRememberedKeepers(t *testing.T) {
	t.Parallel()
	inLastingPool(t, 2, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n2")
		p.RestartAlone()

		if m, err := agentlab.ClientOf(t, p.Cluster, 1).ForceLeave(t.Context(), "pool"); err != nil || m.Name != "pool" {
			t.Fatalf("ForceLeave = %+v, %v", m, err)
		}
		p.WantNoKeepers()

		p.RestartAlone()
		p.WantNoKeepers()
	})
}

func TestForceLeaveOnAnotherHostForgetsKeepers(t *testing.T) {
	t.Parallel()
	inLastingPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n2")
		p.Kill(2)
		time.Sleep(time.Minute)

		if _, err := agentlab.ClientOf(t, p.Cluster, 3).ForceLeave(t.Context(), "pool"); err != nil {
			t.Fatal(err)
		}
		p.AwaitNoKeepers(1)
		p.WantNoKeepers()
	})
}

func TestHostForgetsKeepersThatEndedWhileItWasOff(t *testing.T) {
	t.Parallel()
	inLastingPool(t, 2, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n2")
		p.Kill(1)
		if err := p.Agent(2).Keep(t.Context(), api.KeepRequest{None: true}); err != nil {
			t.Fatal(err)
		}

		p.Kill(2) // so that no member lists the member pool as left
		p.Restart(t, 2)
		p.Restart(t, 1)
		p.WantNoKeepers()
	})
}

func TestHostLearnsOfSuccessorsFromFormerKeeper(t *testing.T) {
	t.Parallel()
	inLastingPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n2")
		p.Kill(1)
		if err := p.Agent(2).Keep(t.Context(), api.KeepRequest{Hosts: []string{"n3"}}); err != nil {
			t.Fatal(err)
		}
		p.AwaitOnlyKeepers("n3")
		time.Sleep(20 * time.Second) // n2 still remembers n3 later

		p.Kill(2)
		p.Kill(3)
		p.Restart(t, 2)
		p.Restart(t, 1)
		_, err := p.SubmitNap()
		hasCode(t, err, http.StatusServiceUnavailable, api.CodeNoMajority, "n3")
	})
}

func TestHostOfAnotherPoolForgetsKeepers(t *testing.T) {
	t.Parallel()
	otherSecret, _ := agentlab.SecretFiles(t, secret.New())
	for name, move := range map[string]func(int, *agent.Config){
		"cluster": func(_ int, cfg *agent.Config) { cfg.Cluster = "other" },
		"secret":  otherSecret,
	} {
		t.Run(name, func(t *testing.T) {
			moved := false
			inLastingPool(t, 2, func(t *testing.T, p *agentlab.KeptPool) {
				p.Keep("n2")
				moved = true
				p.RestartAlone()
				p.WantNoKeepers()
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
	inLastingPool(t, 1, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n1")
		first, err := p.SubmitNap()
		if err != nil {
			t.Fatal(err)
		}
		p.AwaitDone(first.Run, 1)
		p.Kill(1)

		other := p.Add(t)
		if err := p.Agent(other).Keep(t.Context(), api.KeepRequest{Hosts: []string{"n2"}}); err != nil {
			t.Fatal(err)
		}
		if _, err := agentlab.ClientOf(t, p.Cluster, other).Submit(t.Context(), api.SubmitRequest{Task: agentlab.NapTask(2)}); err != nil {
			t.Fatal(err)
		}
		p.Restart(t, 1)
		third := p.Add(t)
		p.AwaitSets(2)
		p.AwaitOnlyKeepers("n1", "n2")

		for i := 1; i <= third; i++ {
			c := agentlab.ClientOf(t, p.Cluster, i)
			p.Await(func() error { // a member pool is alive a moment before it answers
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
		if k := p.AwaitKeepers(1); k.Keepers[0].Name != "n1" || p.Agent(third).Keepers(t.Context()).Problem != "" {
			t.Errorf("the keepers are %+v, want only n1", k)
		}
	})
}

func TestDoctorNamesCopyThatWasSetAside(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n1", "n2", "n3")
		p.Cut(1, 3)
		p.Cut(2, 3)
		time.Sleep(10 * time.Second)
		if err := p.Agent(3).Keep(t.Context(), api.KeepRequest{Recover: true}); err != nil {
			t.Fatal(err)
		}
		p.Heal(1, 3)
		p.Heal(2, 3)

		namesCopy := func(line string) bool {
			return strings.HasPrefix(line, "n1 set its copy of the jobs aside") && strings.Contains(line, "pool-set-aside-")
		}
		time.Sleep(2 * time.Minute) // the hosts find each other again
		p.Await(func() error {
			d, err := p.Agent(1).Diagnose(t.Context(), nil)
			if !slices.ContainsFunc(d.Checked, namesCopy) {
				return fmt.Errorf("Diagnose has checked %q, %v; want the directory of the copy", d.Checked, err)
			}
			return nil
		})
	})
}
