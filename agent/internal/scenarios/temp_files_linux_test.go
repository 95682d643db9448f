//go:build integration

package scenarios

import (
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
)

func TestTempFileStaysSparse(t *testing.T) {
	withTempPool(t, func(t *testing.T, p tempPool) {
		made := p.make("hollow sum")
		for _, worker := range []string{"n2", "n3"} {
			reader := tempReader(made.Run)
			reader.Task.Shell = "holes sum"
			reader.Target = tasks.On(worker)
			p.wantSameSum(made, p.submit(1, reader))
		}
	})
}

func TestTempFileThatItsHolderLacksIsMadeAgainAtOnce(t *testing.T) {
	withTempPool(t, func(t *testing.T, p tempPool) {
		reader := tempReader(p.make("part").Run)
		reader.Target = tasks.On("n2")
		if _, err := agentlab.ClientOf(t, p.Cluster, 2).Caches(t.Context(), api.CacheRequest{Clear: true}); err != nil {
			t.Fatal(err)
		}

		began := time.Now()
		read := p.result(p.submit(1, reader))
		if took := time.Since(began); read.State != tasks.StateDone || took > 3*time.Second {
			t.Errorf("the later job is %s (%s) after %v", read.State, read.Error, took)
		}
	})
}

func TestTempFileIsListedByNameAndUnused(t *testing.T) {
	withTempPool(t, func(t *testing.T, p tempPool) {
		p.make("part")
		p.Kill(2)
		p.Restart(t, 2)

		hosts, err := agentlab.ClientOf(t, p.Cluster, 2).Caches(t.Context(), api.CacheRequest{})
		if err != nil {
			t.Fatal(err)
		}
		if got := hosts[0].Entries; len(got) != 1 || got[0].InUse || got[0].Label != "part" {
			t.Errorf("the entries are %+v, want the unused file part", got)
		}
	})
}

func TestCachedResultIsListedByName(t *testing.T) {
	withTempPool(t, func(t *testing.T, p tempPool) {
		p.result(p.submit(1, agent.JobSpec{Task: tasks.Task{Shell: "log", Outputs: []string{"log"}}, Target: tasks.On("n2")}))
		time.Sleep(time.Second)

		hosts, err := agentlab.ClientOf(t, p.Cluster, 2).Caches(t.Context(), api.CacheRequest{})
		if err != nil {
			t.Fatal(err)
		}
		if got := hosts[0].Entries; len(got) != 1 || got[0].Label != "log" {
			t.Errorf("the entries are %+v, want the file log", got)
		}
	}, func(_ int, cfg *agent.Config) { cfg.CacheBytes = 2 * tempPartBytes })
}
