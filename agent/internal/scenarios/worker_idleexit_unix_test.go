//go:build integration && unix

package scenarios

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
)

const idleExitTime = 30 * time.Second

// idleExitOf gives Config.IdleExit to one agent.
func idleExitOf(n int) func(int, *agent.Config) {
	return func(i int, cfg *agent.Config) {
		if i == n {
			cfg.IdleExit = idleExitTime
		}
	}
}

func withRoomForTemp(_ int, cfg *agent.Config) { cfg.CacheBytes = 10 * tempPartBytes }

func wantStay(t *testing.T, a *agent.Agent, d time.Duration) {
	t.Helper()
	select {
	case <-a.Done():
		t.Fatalf("the agent has left, want it to stay for %v", d)
	case <-time.After(d):
	}
}

func wantIdleExit(t *testing.T, a *agent.Agent, within time.Duration) {
	t.Helper()
	select {
	case <-a.Done():
		if err := a.Err(); err != nil {
			t.Errorf("Err = %v, want nil", err)
		}
	case <-time.After(within + idleExitTime/10 + 2*time.Second): // for the next check of a duty, and the announcement
		t.Fatalf("the agent has not left within %v", within)
	}
}

func TestIdleExitCountsFromTheLastTask(t *testing.T) {
	withTempPool(t, func(t *testing.T, p tempPool) {
		for range 3 {
			p.result(p.submit(1, agent.JobSpec{Task: tasks.Task{Shell: "x"}, Target: tasks.On("n2")}))
			wantStay(t, p.Agent(2), idleExitTime-time.Second)
		}
		wantIdleExit(t, p.Agent(2), time.Second)
	}, idleExitOf(2))
}

func TestIdleExitWaitsForTheReaderOfATempFile(t *testing.T) {
	withTempPool(t, func(t *testing.T, p tempPool) {
		made := p.make(makeTempPart)
		later := tempReader(made.Run)
		later.Options.Start.At = time.Now().Add(5 * time.Minute)
		reader := p.submit(1, later)

		wantStay(t, p.Agent(2), 5*time.Minute)
		p.wantSameSum(made, reader)
		wantIdleExit(t, p.Agent(2), idleExitTime)
	}, idleExitOf(2))
}

func TestIdleExitCountsDownloadsAsWork(t *testing.T) {
	withTempPool(t, func(t *testing.T, p tempPool) {
		made := p.make(makeTempPart)
		for range 8 {
			if _, err := p.Agent(1).Jobs().FetchMatching(t.Context(), made.Run, t.TempDir(), "part"); err != nil {
				t.Fatal(err)
			}
			wantStay(t, p.Agent(2), idleExitTime-time.Second)
		}
		wantIdleExit(t, p.Agent(2), time.Second)
	}, idleExitOf(2), withRoomForTemp)
}

func TestIdleExitWaitsForAKeptDirectory(t *testing.T) {
	withTempPool(t, func(t *testing.T, p tempPool) {
		options := tasks.Options{KeepFailed: 2 * time.Minute}
		p.submit(1, agent.JobSpec{Task: tasks.Task{Shell: "fail"}, Target: tasks.On("n2"), Options: options})

		wantStay(t, p.Agent(2), options.KeepFailed)
		wantIdleExit(t, p.Agent(2), idleExitTime)
	}, idleExitOf(2), withRoomForTemp)
}

func TestIdleExitWaitsForOwnJobAndItsFetch(t *testing.T) {
	withTempPool(t, func(t *testing.T, p tempPool) {
		job := p.submit(1, agent.JobSpec{
			Task:    tasks.Task{Shell: "x", Outputs: []string{"x"}},
			Target:  tasks.On("n2"),
			Options: tasks.Options{Start: &tasks.Start{At: time.Now().Add(time.Minute)}},
		})
		wantStay(t, p.Agent(1), 3*time.Minute+idleExitTime/2)

		if err := p.Agent(1).Jobs().DropFiles(t.Context(), job); err != nil {
			t.Fatal(err)
		}
		wantStay(t, p.Agent(1), idleExitTime-time.Second)
		wantIdleExit(t, p.Agent(1), time.Second)
	}, idleExitOf(1))
}

func TestIdleExitWaitsUntilTheResultIsDelivered(t *testing.T) {
	agentlab.InKeptPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
		p.Kill(1)
		time.Sleep(idleExitTime / 2)
		p.HandOver(agentlab.ClientOf(t, p.Cluster, 3), 1)
		time.Sleep(time.Second / 2)

		p.Cut(2, 3)
		wantStay(t, p.Agent(2), 3*idleExitTime)

		p.Heal(2, 3)
		wantStay(t, p.Agent(2), idleExitTime)
		wantIdleExit(t, p.Agent(2), 5*time.Minute)
	}, idleExitOf(2), agenttest.KeepState(t))
}

func TestIdleExitFailsOnlyIfAJoinNeverSucceeded(t *testing.T) {
	for _, join := range [][]string{nil, {"10.0.0.9"}} {
		synctest.Test(t, func(t *testing.T) {
			a := agenttest.New(t, 1, idleExitOf(1), func(_ int, cfg *agent.Config) { cfg.Join = join }).Agent(1)
			<-a.Done()

			if err, want := a.Err(), join != nil; (err != nil) != want {
				t.Errorf("with Join %q, Err = %v; want an error: %t", join, err, want)
			}
		})
	}
}

func TestIdleExitSparesAKeeper(t *testing.T) {
	agentlab.InKeptPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3")
		wantStay(t, p.Agent(3), 2*idleExitTime)

		p.Keep("n2")
		wantIdleExit(t, p.Agent(3), 2*idleExitTime)
	}, idleExitOf(3))
}
