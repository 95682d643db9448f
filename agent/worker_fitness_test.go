//go:build integration

package agent_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/fitness"
)

// TestUnfitWorkerGetsNoTasks checks that an unfit worker announces the reason and gets tasks again
// when it is fit. A worker that its user has set unavailable stays so.
func TestUnfitWorkerGetsNoTasks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 2, agenttest.Setup(agentlab.WithAdd))
		c.WaitMembers(t)
		seen := func() (available bool, reason string) {
			time.Sleep(5 * time.Second) // gossip
			for _, m := range c.Agent(1).APIMembers() {
				if m.Name == "n2" {
					available, reason = m.Available, m.Reason
				}
			}
			return available, reason
		}
		c.Agent(2).SetUnfit(fitness.DiskFull)
		if ok, why := seen(); ok || why != "disk-full" {
			t.Errorf("others see available %t and the reason %q, want false and disk-full", ok, why)
		}
		choices, err := c.Agent(1).DryRun(t.Context(), agentlab.Submission(tasks.Task{Kind: tasks.Function, Name: "add"}, tasks.Any()))
		for _, w := range choices {
			if w.Worker.Name == "n2" && (w.Takes || !strings.Contains(w.Why, "disk-full")) || err != nil {
				t.Errorf("DryRun = %+v, %v; want n2 rejected because its disk is full", w, err)
			}
		}
		c.Agent(2).SetAvailable(false)
		if ok, why := seen(); ok || why != "" {
			t.Errorf("after SetAvailable(false) others see available %t and the reason %q, want false and no reason", ok, why)
		}
		c.Agent(2).SetUnfit(fitness.Fit)
		if ok, _ := seen(); ok {
			t.Error("a worker that was set unavailable is available when its disk has room again")
		}
		c.Agent(2).SetAvailable(true)
		if ok, why := seen(); !ok || why != "" {
			t.Errorf("others see %t and %q, want that it is available", ok, why)
		}
	})
}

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
