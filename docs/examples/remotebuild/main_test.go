//go:build integration

package main

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

// host runs programs without processes, which would stop the clock of the test.
type host struct{ *memnet.Host }

// RunProgram copies src to lib in the setup, and lib/pages to dist in the build.
func (host) RunProgram(ctx context.Context, _ *execution.Attempt, spec *process.Spec) tasks.Outcome {
	from, to := "src", "lib"
	if spec.Argv[0] == "build" {
		from, to = "lib/pages", "dist"
	}

	exit := &process.Exit{}
	if err := os.CopyFS(filepath.Join(spec.Dir, to), os.DirFS(filepath.Join(spec.Dir, from))); err != nil {
		exit.Status = 1
	}
	return exit.Outcome(ctx)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// poolWithKeepers returns a pool in which all agents but the first are keepers.
func poolWithKeepers(t *testing.T) *agenttest.Cluster {
	secretFile := filepath.Join(t.TempDir(), "secret")
	must(t, secret.Chain{{Secret: secret.New()}}.Save(secretFile))

	pool := agenttest.New(t, 4, agenttest.KeepState(t), func(_ int, cfg *agent.Config) {
		cfg.Network = host{cfg.Network.(*memnet.Host)}
		cfg.SecretFile = secretFile
	})
	pool.WaitMembers(t)

	must(t, pool.Agent(1).Keep(t.Context(), api.KeepRequest{Hosts: []string{"n2", "n3", "n4"}}))
	time.Sleep(30 * time.Second)
	return pool
}

func TestCorrectedProjectIsBuiltAfterTheLossOfAKeeper(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := poolWithKeepers(t)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()

		b := &build{dir: t.TempDir(), setup: "install", command: []string{"build"}, out: "dist", terminal: t.Output()}
		must(t, os.Mkdir(filepath.Join(b.dir, "src"), 0o755))
		b.again = func() bool {
			pool.Kill(2)
			time.Sleep(30 * time.Second)

			must(t, os.Mkdir(filepath.Join(b.dir, "src/pages"), 0o755))
			must(t, os.WriteFile(filepath.Join(b.dir, "src/pages/index"), []byte("hello"), 0o644))
			return true
		}
		must(t, b.run(ctx, pool.Agent(1).Jobs()))

		if got, err := os.ReadFile(filepath.Join(b.dir, "dist/index")); string(got) != "hello" {
			t.Errorf("dist/index = %q, %v; want hello", got, err)
		}

		// Another agent lists the job only if the keepers have it.
		list, err := pool.Agent(3).Jobs().List(ctx, agent.JobFilter{})
		if len(list) != 1 || list[0].Retries == nil {
			t.Errorf("List = %+v, %v; want one job with a retry", list, err)
		}
	})
}
