package worker

import (
	"context"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

// idleCalls records the calls of IdleProcesses.
type idleCalls struct{ heard }

func (c *idleCalls) AllowIdle(allowed bool) { c.add("allowed %t", allowed) }

func (c *idleCalls) MakeRoom(_ context.Context, a *execution.Attempt, free int64) {
	c.add("room for %d, %d GB free", a.N, free/1e9)
}

func TestIdleProcessesYieldToAttemptsAndToTheUserOfTheHost(t *testing.T) {
	calls := &idleCalls{}
	configure := func(c *Config) {
		c.Idle = calls
		c.Runners[tasks.Command] = runFunc(func(context.Context, *execution.Attempt) tasks.Outcome { return tasks.Outcome{} })
	}

	inRig(t, 2, configure, func(t *testing.T, r *rig) {
		r.w.SetResources(tasks.Resources{tasks.Memory: 8e9}, nil)
		l, _ := r.link("m")
		offer(l, "m", 1, needing("", 1))
		offer(l, "m", 2, needing("memory=5GB", 1))
		expect(t, &calls.heard, "room for 2, 3 GB free")

		r.w.Vacate(tasks.ID{})
		r.w.SetPaused(true)
		r.w.Reopen()
		r.w.SetPaused(false)
		expect(t, &calls.heard, "allowed false, allowed false, allowed false, allowed true")
	})
}
