//go:build integration

package scenarios

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/secret"
)

func TestCountersExistAtZeroFromStart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, values := metricsOf(t, agenttest.New(t, 1).Agent(1))
		for _, series := range []string{
			`scagent_tasks_ended_total{kind="command",reason="exit",state="failed"}`,
			`scagent_tasks_ended_total{kind="js",reason="never_reached",state="lost"}`,
			`scagent_task_wait_seconds_count{kind="git"}`,
			`scagent_attempt_run_seconds_count{kind="command",outcome="exit"}`,
			`scagent_worker_attempts_rejected_total{reason="busy"}`,
			`scagent_gossip_refused_total{reason="packet_forged"}`,
		} {
			if values[series] != "0" {
				t.Errorf("%s = %q, want 0", series, values[series])
			}
		}
	})
}

func TestMetricsCountJobsOfKeepersOnce(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 5, func(t *testing.T, p *agentlab.KeptPool) {
		const open = `scagent_tasks_open{owner="pool"}`
		const done = `scagent_tasks_ended_total{kind="function",owner="pool",reason="ok",state="done"}`
		keepers := []int{3, 4, 5}
		wantSum := func(series string, want int) {
			t.Helper()
			sum := 0
			for _, i := range keepers {
				_, values := metricsOf(t, p.Agent(i))
				n, err := strconv.Atoi(values[series])
				if err != nil {
					t.Fatalf("n%d lacks %s", i, series)
				}
				sum += n
			}
			if sum != want {
				t.Errorf("the sum of %s is %d, want %d", series, sum, want)
			}
		}

		leader := p.Leader(p.Keep("n3", "n4", "n5"))
		c := agentlab.ClientOf(t, p.Cluster, 1)
		p.AwaitDone(p.HandOver(c, 3).Run, 3)
		if _, err := c.Submit(t.Context(), api.SubmitRequest{Task: agentlab.NapTask(9), Options: api.OptionsSpec{At: "+1h"}}); err != nil {
			t.Fatal(err)
		}
		wantSum(open, 1)
		wantSum(done, 3)

		p.SwitchOff(leader)
		keepers = slices.DeleteFunc(keepers, func(i int) bool { return i == leader })
		p.AwaitLeader()
		wantSum(open, 1)
		wantSum(done, 0)
	})
}

func TestWorkerTokenIsBlamedForNoAnswerOfKeepers(t *testing.T) {
	t.Parallel()
	withToken, _ := agentlab.SecretFiles(t, secret.New(), 2)
	agentlab.InKeptPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3")
		run := p.HandOver(agentlab.ClientOf(t, p.Cluster, 1), 1).Run
		c := agentlab.ClientOf(t, p.Cluster, 2)

		_, err := c.Keepers(t.Context())
		hasCode(t, err, http.StatusForbidden, "worker_token", "has keepers (n3)")
		_, err = c.FindID(t.Context(), run.Short())
		hasCode(t, err, http.StatusForbidden, "worker_token", "has keepers (n3)")

		p.SwitchOff(3)
		time.Sleep(time.Minute)
		_, err = c.Run(t.Context(), run)
		hasCode(t, err, http.StatusForbidden, "worker_token", "full secret")
	}, withToken)
}

func TestHostCutFromLeaderBlamesItsConnection(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 5, func(t *testing.T, p *agentlab.KeptPool) {
		leader := p.Leader(p.Keep("n3", "n4", "n5"))
		p.Cut(1, leader)

		k := p.Agent(1).Keepers(t.Context())
		want := "n" + strconv.Itoa(leader) + " leads the keepers according to"
		if !k.Majority || !strings.HasPrefix(k.Problem, want) || strings.Contains(k.Summary(), "lacks a leader") {
			t.Errorf("Keepers = %+v; want a majority, and %q", k, want)
		}

		incomplete := false
		c := agentlab.ClientOf(t, p.Cluster, 1).OnIncomplete(func() { incomplete = true })
		if _, err := c.Runs(t.Context(), 10); err != nil || !incomplete {
			t.Errorf("Runs = %v, incomplete = %t; want a list that is marked", err, incomplete)
		}
	}, func(_ int, cfg *agent.Config) { cfg.NoRelay = true })
}

func TestHostCutFromFollowerDoesNotAdviseToReplaceIt(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 5, func(t *testing.T, p *agentlab.KeptPool) {
		follower := 3
		if p.Leader(p.Keep("n3", "n4", "n5")) == follower {
			follower = 4
		}
		p.Cut(1, follower)

		if k := p.Agent(1).Keepers(t.Context()); !strings.Contains(k.Problem, "the leader hasn't reported it missing") {
			t.Errorf("the problem is %q; want the view of the leader", k.Problem)
		}
	}, func(_ int, cfg *agent.Config) { cfg.NoRelay = true })
}

func TestRenamedKeeperIsReportedByItsNewName(t *testing.T) {
	t.Parallel()
	renamed := false
	rename := func(i int, cfg *agent.Config) {
		if i == 4 && renamed {
			cfg.Name = "fresh"
		}
	}
	agentlab.InKeptPool(t, 5, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3", "n4", "n5")
		p.Kill(4)
		renamed = true
		p.Restart(t, 4)
		p.AwaitOnlyKeepers("fresh", "n3", "n5")
		p.AwaitKeepers(3)

		p.SwitchOff(4)
		p.AwaitLeader()
		p.Await(func() error {
			if k := p.Agent(1).Keepers(t.Context()); !strings.Contains(k.Problem, "keeper fresh is away") {
				return fmt.Errorf("the problem is %q; want the new name", k.Problem)
			}
			return nil
		})
		err := p.Agent(1).Keep(t.Context(), api.KeepRequest{None: true})
		hasCode(t, err, http.StatusConflict, api.CodeCannotKeep, "keeper fresh is away")
	}, agenttest.KeepState(t), rename)
}

func TestKeeperThatIsOffIsDescribedWithoutItsNodeID(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 5, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3", "n4", "n5")
		p.SwitchOff(4)

		p.Await(func() error {
			k := p.Agent(1).Keepers(t.Context())
			for _, h := range k.Keepers {
				if h.Name == "n4" && h.Lacks == "contact: it is off or unreachable" {
					return nil
				}
			}
			return fmt.Errorf("the keepers are %+v; want that n4 is off", k.Keepers)
		})
	}, agenttest.KeepState(t))
}

func TestSilenceOfMemberPoolIsNotBlamedOnFollower(t *testing.T) {
	t.Parallel()
	hosts := []api.Keeper{{Name: "nas", State: api.KeeperLeader}, {Name: "pi", State: api.KeeperAway}}
	for want, k := range map[string]api.Keepers{
		"open the port": {Keepers: hosts, Majority: true, Running: true, Problem: "the keeper pi is away"},
		"still loading": {Keepers: hosts, Majority: true, Problem: "the keeper pi is away"},
	} {
		if got := k.WhyNoJobs(); !strings.Contains(got, want) {
			t.Errorf("WhyNoJobs of %+v = %q, want %q", k, got, want)
		}
	}
}
