//go:build integration

package scenarios

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

func wantSlotsWanted(t *testing.T, a *agent.Agent, labels string, want int) {
	t.Helper()
	time.Sleep(300 * time.Millisecond)

	_, values := metricsOf(t, a)
	if got := values["scagent_slots_wanted"+labels]; got != strconv.Itoa(want) {
		t.Errorf("scagent_slots_wanted%s = %q, want %d", labels, got, want)
	}
}

func inPoolWithoutWorkers(t *testing.T, test func(*testing.T, *agent.Agent)) {
	synctest.Test(t, func(t *testing.T) {
		onlyMaster := func(_ int, cfg *agent.Config) { cfg.Roles = []membership.Role{membership.RoleMaster} }
		test(t, agenttest.New(t, 1, onlyMaster, agenttest.KeepState(t)).Agent(1))
	})
}

func TestSlotsWantedCountTasksThatCouldStart(t *testing.T) {
	many := suite.Amount(100, 25_000) // of 25,000, some stay on disk
	for name, c := range map[string]struct {
		count   int
		options tasks.Options
		want    int
	}{
		"long list": {many, tasks.Options{Slots: 2}, 2 * many},
		"limit":     {many, tasks.Options{Pace: &tasks.Pace{Limit: 7}}, 7},
		"later":     {many, tasks.Options{Start: &tasks.Start{At: time.Date(2000, 1, 2, 0, 0, 0, 0, time.UTC)}}, 0},
		"all slots": {3, tasks.Options{Slots: tasks.AllSlots}, 3},
		"no slot":   {3, tasks.Options{Slots: tasks.NoSlot}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			inPoolWithoutWorkers(t, func(t *testing.T, a *agent.Agent) {
				spec := agent.JobSpec{Task: tasks.Task{Argv: []string{"true"}}, Options: c.options}
				job, err := a.Jobs().SubmitBatch(t.Context(), spec, make([]agent.BatchItem, c.count))
				if err != nil {
					t.Fatal(err)
				}
				wantSlotsWanted(t, a, "", c.want)

				hold := true
				if err := a.Jobs().Change(t.Context(), job.Run, tasks.Change{Hold: &hold}); err != nil {
					t.Fatal(err)
				}
				wantSlotsWanted(t, a, "", 0)
			})
		})
	}
}

func TestSlotsWantedCountASubmissionThatWaitsForTheFirstWorker(t *testing.T) {
	for slots, want := range map[int]int{4: 4, tasks.NoSlot: 1} {
		inPoolWithoutWorkers(t, func(t *testing.T, a *agent.Agent) {
			s := tasks.Submission{Task: tasks.Task{Kind: tasks.Command, Argv: []string{"true"}}, Target: tasks.Any(), Options: tasks.DefaultOptions()}
			s.Options.Slots = slots
			go a.Submit(t.Context(), s)
			wantSlotsWanted(t, a, "", want)

			time.Sleep(s.Options.WaitWorkers)
			wantSlotsWanted(t, a, "", 0)
		})
	}
}

func TestSlotsWantedOfKeepersLeaveOutRunningTasks(t *testing.T) {
	agentlab.InKeptPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3")
		run := p.HandOver(agentlab.ClientOf(t, p.Cluster, 1), 10).Run
		wantSlotsWanted(t, p.Agent(3), `{owner="pool"}`, 6)

		p.AwaitDone(run, 10)
		wantSlotsWanted(t, p.Agent(3), `{owner="pool"}`, 0)
	})
}
