package agent_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/exec/fitness"
)

func TestDiagnoseFindsUnfitWorker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 2)
		c.WaitMembers(t)
		causes := func(i int) (causes []api.Cause) {
			found, err := c.Agent(i).Diagnose(t.Context(), []string{c.Host(3 - i)})
			if err != nil || len(found.Checked) == 0 {
				t.Fatalf("Diagnose = %+v, %v", found, err)
			}
			for _, f := range found.Findings {
				causes = append(causes, f.Cause)
			}
			return causes
		}
		if got := causes(1); len(got) > 0 {
			t.Errorf("in a healthy pool Diagnose finds %v, want nothing", got)
		}
		c.Agent(2).SetUnfit(fitness.DiskFull)
		time.Sleep(5 * time.Second) // gossip
		for i := range 2 {
			if got := causes(i + 1); len(got) != 1 || got[0] != fitness.DiskFull {
				t.Errorf("while the disk of n2 is full, n%d finds %v", i+1, got)
			}
		}
		if _, err := c.Agent(1).Diagnose(t.Context(), []string{"a b"}); err == nil {
			t.Error("Diagnose of an address that cannot be read = nil, want an error")
		}
	})
}
