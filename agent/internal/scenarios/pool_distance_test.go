//go:build integration

package scenarios

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestDistantSubmitterIsServedByKeepers(t *testing.T) {
	t.Parallel()
	profiles := map[time.Duration]string{
		400 * time.Millisecond: membership.ProfileLAN,
		800 * time.Millisecond: membership.ProfileWAN, // the probes of ProfileLAN wait only 500 ms
	}
	for roundTrip, profile := range profiles {
		t.Run(fmt.Sprint(roundTrip), func(t *testing.T) {
			suite.ThoroughUnless(t, profile == membership.ProfileLAN)
			withProfile := func(_ int, cfg *agent.Config) { cfg.Profile = profile }
			agentlab.InKeptPool(t, 4, func(t *testing.T, p *agentlab.KeptPool) {
				p.Keep("n3")
				p.MoveApart(roundTrip)

				if k := p.Agent(4).Keepers(t.Context()); k.Problem != "" {
					t.Errorf("the keepers have the problem %q, want none", k.Problem)
				}
				p.AwaitDone(p.HandOver(agentlab.ClientOf(t, p.Cluster, 4), 2).Run, 2)
			}, withProfile)
		})
	}
}

func TestDistantKeepersReplaceLostLeader(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 5, func(t *testing.T, p *agentlab.KeptPool) {
		k := p.Keep("n3", "n4", "n5")
		p.MoveApart(400 * time.Millisecond)
		p.SwitchOff(p.Leader(k))
		p.AwaitLeader()

		p.AwaitDone(p.HandOver(agentlab.ClientOf(t, p.Cluster, 1), 2).Run, 2)
	})
}

func TestDistantOwnerIsAskedAboutAwaitedJob(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 4, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3")
		unknown := p.HandOver(agentlab.ClientOf(t, p.Cluster, 1), 1).Run
		unknown[len(unknown)-6]++
		p.MoveApart(400 * time.Millisecond)

		var r api.BatchRequest
		r.Options.Keep = api.KeepHere
		r.Options.After = &[]tasks.ID{unknown}
		_, err := agentlab.ClientOf(t, p.Cluster, 4).HandOver(t.Context(), r, func(send func(any) error) error {
			return send(&api.BatchTask{TaskSpec: agentlab.NapTask(1)})
		})

		if want := "which is unknown or was removed"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("HandOver = %v, want an error with %q", err, want)
		}
	})
}
