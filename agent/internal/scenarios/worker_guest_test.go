//go:build integration

package scenarios

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/internal/guest"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/tasks"
)

// laptop is a host whose battery and load a test sets.
type laptop struct {
	port.Network
	reading *atomic.Pointer[guest.Reading]
}

func (l laptop) ReadHost() guest.Reading { return *l.reading.Load() }

func TestGuestAnnouncesWhyItPauses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var reading atomic.Pointer[guest.Reading]
		reading.Store(&guest.Reading{OnBattery: true})

		c := agenttest.New(t, 2, agenttest.Option(func(i int, cfg *agent.Config) {
			cfg.Network = laptop{cfg.Network, &reading}
			cfg.Guest = i == 2
		}))
		c.WaitMembers(t)

		// want checks both members as n1 sees them after some simulated time.
		want := func(after time.Duration, available bool, reason string) {
			t.Helper()
			time.Sleep(after)

			for _, m := range c.Agent(1).APIMembers() {
				switch {
				case m.Name == "n1" && !m.Available:
					t.Errorf("n1 is no guest, but unavailable: %q", m.Reason)
				case m.Name == "n2" && (m.Available != available || m.Reason != reason):
					t.Errorf("n2 has available %t and the reason %q, want %t and %q", m.Available, m.Reason, available, reason)
				}
			}
		}

		want(10*time.Second, false, "on-battery")

		reading.Store(&guest.Reading{})
		want(75*time.Second, true, "")

		reading.Store(&guest.Reading{Others: 0.9})
		want(45*time.Second, true, "")
		want(30*time.Second, false, "host-busy")

		// The end of a pause does not undo "available off".
		c.Agent(2).SetAvailable(false)
		reading.Store(&guest.Reading{})
		want(75*time.Second, false, "")

		c.Agent(2).SetAvailable(true)
		want(10*time.Second, true, "")
	})
}

func TestPausedGuestStartsNoQueuedTasksAndLosesNone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var reading atomic.Pointer[guest.Reading]
		reading.Store(&guest.Reading{})
		asGuest := func(i int, cfg *agent.Config) {
			cfg.Network = laptop{cfg.Network, &reading}
			cfg.Guest = i == 2
			cfg.Slots = 1
		}

		var starts atomic.Int32
		nap := tasks.NewFunc("nap", func(context.Context, int) (int, error) {
			starts.Add(1)
			time.Sleep(time.Minute)
			return 0, nil
		})

		c := agenttest.New(t, 2, agenttest.KeepState(t), onlyWorker(2), asGuest, func(_ int, a *agent.Agent) { a.Handle(nap) })
		c.WaitMembers(t)

		targets := []tasks.Target{tasks.Any(), tasks.Any(), tasks.On("n2"), tasks.On("n2")}
		for _, target := range targets {
			if _, err := agentlab.ClientOf(t, c, 1).Submit(t.Context(), api.SubmitRequest{Task: agentlab.NapTask(0), Target: target}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second)

		reading.Store(&guest.Reading{OnBattery: true})
		time.Sleep(tasks.DefaultGiveUp + time.Minute)
		if n := starts.Load(); n != 1 {
			t.Errorf("%d tasks have started, want only the one from before the pause", n)
		}

		reading.Store(&guest.Reading{})
		time.Sleep(5 * time.Minute)
		if n := starts.Load(); int(n) != len(targets) {
			t.Errorf("%d tasks have started after the pause, want all %d", n, len(targets))
		}
	})
}
