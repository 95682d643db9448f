//go:build integration

package scenarios

import (
	"errors"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestChangeSurvivesLossOfLeader(t *testing.T) {
	suite.Long(t)

	agentlab.InKeptPool(t, 5, func(t *testing.T, p *agentlab.KeptPool) {
		k := p.Keep("n3", "n4", "n5")
		c := agentlab.ClientOf(t, p.Cluster, 1)
		run := p.HandOver(c, 40).Run

		hold := true
		priority := 4
		if err := p.Agent(2).Change(t.Context(), run, tasks.Change{Hold: &hold, Priority: &priority}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second) // the running tasks end
		before, err := c.Run(t.Context(), run)
		if err != nil {
			t.Fatal(err)
		}

		p.SwitchOff(p.Leader(k))
		time.Sleep(30 * time.Second)
		after, err := c.Run(t.Context(), run)
		isUnchanged := after.Held && after.Priority == priority && after.Queued == before.Queued
		if err != nil || !isUnchanged || after.Queued == 0 {
			t.Fatalf("with the next leader the run is %+v, %v; want it held with %d queued", after.RunSummary, err, before.Queued)
		}

		hold = false
		if err := p.Agent(2).Change(t.Context(), run, tasks.Change{Hold: &hold}); err != nil {
			t.Fatal(err)
		}
		p.AwaitDone(run, 40)
	})
}

func TestChangeReachesJobOfAnotherAgent(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
		s, err := agentlab.ClientOf(t, p.Cluster, 3).Submit(t.Context(), api.SubmitRequest{Task: agentlab.NapTask(0)})
		if err != nil {
			t.Fatal(err)
		}
		run := s.Run

		one := 1
		job, err := agentlab.ClientOf(t, p.Cluster, 1).Change(t.Context(), run, tasks.Change{AtOnce: &one})
		if err != nil || job.AtOnce != 1 {
			t.Fatalf("Change = %+v, %v; want a limit of 1", job, err)
		}

		p.AwaitDone(run, 1)
		if err := p.Agent(1).Change(t.Context(), run, tasks.Change{AtOnce: &one}); !errors.Is(err, tasks.ErrEnded) {
			t.Errorf("Change of an ended job = %v, want ErrEnded", err)
		}
	})
}
