package agent_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

// moveApart gives all hosts a round trip, and closes their connections.
func (p *keptPool) moveApart(roundTrip time.Duration) {
	p.Delay(roundTrip / 2)
	time.Sleep(2 * time.Minute) // longer than HTTP keeps an idle connection
}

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
			inKeptPool(t, 4, func(t *testing.T, p *keptPool) {
				p.keep("n3")
				p.moveApart(roundTrip)

				if k := p.Agent(4).Keepers(t.Context()); k.Problem != "" {
					t.Errorf("the keepers have the problem %q, want none", k.Problem)
				}
				p.awaitDone(p.handOver(local(t, p.Cluster, 4), 2).Run, 2)
			}, withProfile)
		})
	}
}

func TestDistantKeepersReplaceLostLeader(t *testing.T) {
	t.Parallel()
	inKeptPool(t, 5, func(t *testing.T, p *keptPool) {
		k := p.keep("n3", "n4", "n5")
		p.moveApart(400 * time.Millisecond)
		p.switchOff(p.leader(k))
		p.awaitLeader()

		p.awaitDone(p.handOver(local(t, p.Cluster, 1), 2).Run, 2)
	})
}

func TestDistantNodeDoesNotCountAsClosed(t *testing.T) {
	t.Parallel()
	inKeptPool(t, 2, func(t *testing.T, p *keptPool) {
		p.Delay(200 * time.Millisecond)
		far := p.Add(t)
		p.Agent(far).WatchReach()
		time.Sleep(time.Minute)

		if self := p.Agent(far).Self(); self.Closed || self.Relayed {
			t.Errorf("the node is closed: %v, and has relays: %v; want neither", self.Closed, self.Relayed)
		}
	})
}

func TestDistantOwnerIsAskedAboutAwaitedJob(t *testing.T) {
	t.Parallel()
	inKeptPool(t, 4, func(t *testing.T, p *keptPool) {
		p.keep("n3")
		unknown := p.handOver(local(t, p.Cluster, 1), 1).Run
		unknown[len(unknown)-6]++
		p.moveApart(400 * time.Millisecond)

		var r api.BatchRequest
		r.Options.Keep = api.KeepHere
		r.Options.After = &[]tasks.ID{unknown}
		_, err := local(t, p.Cluster, 4).HandOver(t.Context(), r, func(send func(any) error) error {
			return send(&api.BatchTask{TaskSpec: napTask(1)})
		})

		if want := "does not know"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("HandOver = %v, want an error with %q", err, want)
		}
	})
}
