//go:build integration

package scenarios

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestOneKeeperLetsSubmitterGo(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 4, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3")
		laptop := p.Agent(4).Self().ID
		s := p.HandOver(agentlab.ClientOf(t, p.Cluster, 4), 40)
		p.SwitchOff(4)
		if s.From != laptop {
			t.Errorf("the job is from %q, want %q", s.From, laptop)
		}
		p.AwaitDone(s.Run, 40)
	})
}

func TestJobsSurviveLossOfEachLeader(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 5, func(t *testing.T, p *agentlab.KeptPool) {
		k := p.Keep("n3", "n4", "n5")
		losses := suite.Size(1, 4)
		run := p.HandOver(agentlab.ClientOf(t, p.Cluster, 1), 100*losses).Run
		for range losses {
			leader := p.Leader(k)
			p.SwitchOff(leader)
			lost := time.Now()
			time.Sleep(100 * time.Millisecond) // for attempts on their way
			for since := time.Now(); time.Since(lost) < time.Minute; time.Sleep(10 * time.Millisecond) {
				p.Mu.Lock()
				goesOn := p.Last.After(since)
				p.Mu.Unlock()
				if goesOn {
					break
				}
			}
			t.Logf("the next task started after %v", time.Since(lost))
			if time.Since(lost) > 5*time.Second {
				t.Errorf("the next task started after %v, want at most 5s", time.Since(lost))
			}
			p.Restart(t, leader) // with an empty disk
			p.WaitMembers(t)
			time.Sleep(10 * time.Second)
			p.AwaitLeader()
			k = p.Keep("n3", "n4", "n5")
		}
		p.AwaitDone(run, 100*losses)
	})
}

func TestFilesMoveWithKeepers(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 5, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3")
		c := agentlab.ClientOf(t, p.Cluster, 1)
		s, err := c.Submit(t.Context(), api.SubmitRequest{Task: agentlab.NapTask(-1)})
		if err != nil {
			t.Fatal(err)
		}
		p.AwaitDone(s.Run, 1)
		if k := p.Keep("n4"); k.Keepers[0].Name != "n4" {
			t.Fatalf("the keepers are %+v", k)
		}
		p.AwaitOnlyKeepers("n4")
		if i := slices.IndexFunc(p.Agent(1).APIMembers(), func(m api.Member) bool { return m.Keeper && m.Name != "n4" }); i >= 0 {
			t.Errorf("member %d still keeps", i)
		}
		p.SwitchOff(3)
		if r, err := c.Task(t.Context(), s.Tasks[0].ID); err != nil || len(r.Result) != 2*tasks.MaxValueBytes+2 {
			t.Errorf("the result has %d bytes: %v %s", len(r.Result), err, r.Error)
		}
	})
}

func TestListsHaveJobsOfKeepersAndOfThisHost(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3")
		c := agentlab.ClientOf(t, p.Cluster, 1)
		var ids []tasks.ID
		for i, keep := range []string{"", api.KeepHere, "", api.KeepHere} {
			s, err := c.Submit(t.Context(), api.SubmitRequest{Task: agentlab.NapTask(i), Options: api.OptionsSpec{Keep: keep}})
			if here := strings.HasPrefix(p.Agent(1).Self().ID, s.Run.Owner()); err != nil || here != (keep != "") {
				t.Fatalf("keep %q: here is %v, %v", keep, here, err)
			}
			ids = append(ids, s.Tasks[0].ID)
			time.Sleep(time.Second)
		}
		var after tasks.ID
		for _, want := range ids {
			page, err := c.Tasks(t.Context(), client.Filter{After: after, Limit: 1})
			if err != nil || len(page) != 1 || page[0].ID != want {
				t.Fatalf("after %s: %+v, %v; want %s", after, page, err, want)
			}
			after = want
		}
		if runs, err := c.Runs(t.Context(), 3); err != nil || len(runs) != 3 || runs[0].Task.ID != ids[1] {
			t.Errorf("the last runs are %+v, %v", runs, err)
		}
		if id, err := agentlab.ClientOf(t, p.Cluster, 2).FindID(t.Context(), ids[0].Short()); err != nil || id != ids[0] {
			t.Errorf("another host finds %s, %v", id, err)
		}
		if s, err := c.Retry(t.Context(), ids[0], api.RetryRequest{}); err != nil || s.Run.Owner() != ids[0].Owner() {
			t.Errorf("retry makes %s, %v; want a job of the keepers", s.Run, err)
		}
	})
}

func TestWithoutMajorityJobsAreRefusedUntilRecover(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 5, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3", "n4", "n5")
		c := agentlab.ClientOf(t, p.Cluster, 1)
		run := p.HandOver(c, 40).Run
		hasCode(t, p.Agent(5).Keep(t.Context(), api.KeepRequest{Recover: true}), http.StatusConflict, api.CodeCannotKeep, "have a majority")
		p.SwitchOff(3)
		p.SwitchOff(4)
		time.Sleep(time.Minute)
		_, err := c.Submit(t.Context(), api.SubmitRequest{Task: agentlab.NapTask(100)})
		hasCode(t, err, http.StatusServiceUnavailable, api.CodeNoMajority, "not accepted", "n3 or n4", "on n5: scagent keep -recover", "-keep here")
		_, err = c.Run(t.Context(), run)
		hasCode(t, err, http.StatusServiceUnavailable, api.CodeOwnerAway, "can't reach a majority")
		_, err = c.FindID(t.Context(), run.Short())
		hasCode(t, err, http.StatusServiceUnavailable, api.CodeOwnerAway, "can't reach a majority")
		if _, err := c.Submit(t.Context(), api.SubmitRequest{Task: agentlab.NapTask(101), Options: api.OptionsSpec{Keep: api.KeepHere}}); err != nil {
			t.Error(err)
		}
		hasCode(t, p.Agent(1).Keep(t.Context(), api.KeepRequest{Recover: true}), http.StatusConflict, api.CodeCannotKeep, "not a keeper")
		if err := p.Agent(5).Keep(t.Context(), api.KeepRequest{Recover: true}); err != nil {
			t.Fatal(err)
		}
		p.AwaitKeepers(1)
		p.AwaitDone(run, 40)
	})
}

func TestKeepersEndOnlyWithoutJobs(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 5, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3", "n4", "n5")
		c := agentlab.ClientOf(t, p.Cluster, 1)
		run := p.HandOver(c, 10).Run
		hasCode(t, p.Agent(1).Keep(t.Context(), api.KeepRequest{None: true}), http.StatusConflict, api.CodeCannotKeep, "10 unfinished tasks")
		p.AwaitDone(run, 10)
		if err := p.Agent(1).Keep(t.Context(), api.KeepRequest{None: true}); err != nil {
			t.Fatal(err)
		}
		if s, err := c.Submit(t.Context(), api.SubmitRequest{Task: agentlab.NapTask(100)}); err != nil || s.From != "" {
			t.Errorf("the next job is from %q, %v; want it here", s.From, err)
		}
		time.Sleep(5 * time.Second) // no keeper starts again
		p.AwaitOnlyKeepers()
		if k := p.Agent(2).Keepers(t.Context()); len(k.Keepers) > 0 || k.Problem != "" {
			t.Errorf("the keepers are %+v", k)
		}
		p.Keep("n4")
	})
}

func TestKeepRefusesUnfitHosts(t *testing.T) {
	t.Parallel()
	tokenFor2 := func(t *testing.T) any { option, _ := agentlab.SecretFiles(t, secret.New(), 2); return option }
	agentlab.InKeptPool(t, 4, func(t *testing.T, p *agentlab.KeptPool) {
		refused := func(words string, hosts ...string) {
			t.Helper()
			hasCode(t, p.Agent(1).Keep(t.Context(), api.KeepRequest{Hosts: hosts}), http.StatusConflict, api.CodeCannotKeep, words)
		}
		refused("losing either would stop both", "n1", "n3")
		refused("one host or three", "n1", "n2", "n3", "n4")
		refused(`no host in the pool is named "n9"`, "n9")
		refused("listed twice", "n1", "n3", "n1")
		refused("worker token", "n1", "n2", "n3")
		refused("worker token", "n2")
		p.Add(t)
		p.WaitMembers(t)
		refused("another -name", "n1")
		if k := p.Agent(1).Keepers(t.Context()); len(k.Keepers) > 0 {
			t.Errorf("the keepers are %+v", k)
		}
	}, tokenFor2(t), func(i int, cfg *agent.Config) {
		if i == 5 {
			cfg.Name = "pool"
		}
	})
	synctest.Test(t, func(t *testing.T) {
		err := agenttest.New(t, 1, agentlab.Open).Agent(1).Keep(t.Context(), api.KeepRequest{Hosts: []string{"n1"}})
		hasCode(t, err, http.StatusConflict, api.CodeCannotKeep, "scagent help secret")
	})
}

func TestQuestionInFlightGoesToNextLeader(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 5, func(t *testing.T, p *agentlab.KeptPool) {
		leader := p.Leader(p.Keep("n3", "n4", "n5"))
		c := agentlab.ClientOf(t, p.Cluster, 1)
		run := p.HandOver(c, 1).Run
		p.AwaitDone(run, 1)
		const delay = 20 * time.Millisecond
		p.Net.SetDelay(delay)
		go func() {
			time.Sleep(2*delay + delay/2) // the member pool has said that it is ready, and the question is on its way
			p.SwitchOff(leader)
		}()
		if o, err := c.Run(t.Context(), run); err != nil || o.Done != 1 {
			t.Errorf("Run = %+v, %v; want 1 done", o.RunSummary, err)
		}
	})
}
