//go:build integration

package scenarios

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

// Many agents in one process find each other, and a task for all of them returns as many results.
// With SCAGENT_TEST_LONG there are a thousand, which takes a minute or two of real time.
func TestThousandAgents(t *testing.T) {
	t.Parallel()
	n := suite.Size(30, 1000)
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, n)
		start := time.Now()
		c.WaitMembers(t)
		d := time.Since(start)
		t.Logf("all see all %v after the last start", d)
		if d > 30*time.Second { // lost gossip arrives with the next push/pull
			t.Errorf("all see all %v after the last start, want at most 30s", d)
		}
		for range 2 {
			start = time.Now()
			run, err := c.Agent(1).Submit(t.Context(), agentlab.Submission(tasks.Task{Kind: tasks.Function, Name: "scagent.noop"}, tasks.All()))
			if err != nil {
				t.Fatal(err)
			}
			done := 0
			for r := range run.Results(t.Context()) {
				if r.State == tasks.StateDone {
					done++
				}
			}
			t.Logf("%d results after %v", done, time.Since(start))
			if done != n {
				t.Errorf("done on %d, want %d", done, n)
			}
		}
	})
}
