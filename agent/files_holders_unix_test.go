//go:build integration && unix

package agent_test

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
)

// Only real processes make output files.
func TestLaterJobFindsItsInputOnTheWorkerThatMadeIt(t *testing.T) {
	dir := t.TempDir()
	pool := agenttest.Loopback(t, 3, func(i int, cfg *agent.Config) {
		cfg.Slots = 4
		cfg.Temporary = false
		cfg.StateDir = filepath.Join(dir, strconv.Itoa(i))
		if os.Getuid() == 0 {
			cfg.Policy.RunAs = "root" // others cannot reach the directory of the test
		}
	})
	pool.WaitMembers(t)
	c := agentlab.ClientOf(t, pool, 1)

	job := agentlab.RunShell(t, c, tasks.On("n2"), "head -c 2000000 /dev/urandom >part", "part")
	for range 5 {
		if got := agentlab.ArrivingFiles(t, c, job, "part"); got != "part" {
			t.Fatalf("the later job gets %q, want part", got)
		}
	}

	for i := 2; i <= 3; i++ {
		if n := pool.Agent(i).BlobStats().Fetched; n != 0 {
			t.Errorf("n%d has downloaded %d files, want none", i, n)
		}
	}
}
