//go:build integration

package scenarios

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

// largePool is too large to gossip figures. n1 observes and n2 causes work. The others are workers with one slot.
type largePool struct {
	*agenttest.Cluster
	observer *agent.Agent
}

const (
	firstLargeWorker = 3
	lastLargeWorker  = 10
	largeWorkers     = lastLargeWorker - firstLargeWorker + 1
)

// holdSlot occupies a slot for some time.
var holdSlot = tasks.NewFunc("hold", func(ctx context.Context, d time.Duration) (bool, error) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return true, nil
})

func newLargePool(t *testing.T) largePool {
	configure := func(i int, cfg *agent.Config) {
		cfg.Slots = 1
		if i < firstLargeWorker {
			cfg.Roles = []membership.Role{membership.RoleMaster}
		}
	}
	register := func(i int, a *agent.Agent) {
		if i < firstLargeWorker {
			return
		}
		if err := a.Handle(holdSlot); err != nil {
			t.Error(err)
		}
	}

	c := agenttest.New(t, lastLargeWorker, configure, register)
	c.WaitMembers(t)
	time.Sleep(10 * time.Second)
	return largePool{c, c.Agent(1)}
}

// occupy has n2 keep the workers up to number last busy for a time. It returns when their agents have noticed that.
func (p largePool) occupy(t *testing.T, last int, d time.Duration) {
	for i := firstLargeWorker; i <= last; i++ {
		go holdSlot.Call(t.Context(), p.Agent(2), tasks.On(fmt.Sprint("n", i)), d)
	}
	for i := firstLargeWorker; i <= last; i++ {
		for p.Agent(i).Self().Busy == 0 {
			time.Sleep(10 * time.Millisecond)
		}
	}
}

func TestReadersInLargePoolSeeCurrentBusySlots(t *testing.T) {
	t.Parallel()
	readers := map[string]func(*testing.T, *agent.Agent) (busy int){
		"Members": func(_ *testing.T, a *agent.Agent) (busy int) {
			for _, m := range a.Members() {
				busy += m.Busy
			}
			return busy
		},
		"API": func(t *testing.T, a *agent.Agent) (busy int) {
			c := client.ForHandler(a.APIHandler())
			defer c.Close()

			members, err := c.Members(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range members {
				busy += m.Busy
			}
			return busy
		},
		"metrics": func(t *testing.T, a *agent.Agent) (busy int) {
			_, values := metricsOf(t, a)
			fmt.Sscan(values["scagent_pool_slots_busy"], &busy)
			return busy
		},
		"target of a request": func(t *testing.T, a *agent.Agent) (busy int) {
			replies, err := a.Request(t.Context(), tasks.Where(`"worker" in role and free == 0`), "ping", nil)
			if err != nil {
				t.Fatal(err)
			}
			for range replies {
				busy++
			}
			return busy
		},
	}

	synctest.Test(t, func(t *testing.T) {
		p := newLargePool(t)
		for name, read := range readers {
			p.occupy(t, lastLargeWorker, time.Second)
			if got := read(t, p.observer); got != largeWorkers {
				t.Errorf("%s: %d busy slots, want %d", name, got, largeWorkers)
			}

			time.Sleep(2 * time.Second)
			if got := readers["Members"](t, p.observer); got != 0 {
				t.Errorf("%d busy slots after the tasks, want 0", got)
			}
			time.Sleep(time.Second)
		}
	})
}

func TestReadersOfEventsInLargePoolSeeBusySlotsChange(t *testing.T) {
	t.Parallel()
	// Each reader calls saw with its events until ctx ends.
	readers := map[string]func(ctx context.Context, a *agent.Agent, saw func(agent.Event)) error{
		"Events": func(ctx context.Context, a *agent.Agent, saw func(agent.Event)) error {
			events, err := a.Events(ctx, "update")
			if err != nil {
				return err
			}
			for e := range events {
				saw(e)
			}
			return nil
		},
		"API": func(ctx context.Context, a *agent.Agent, saw func(agent.Event)) error {
			c := client.ForHandler(a.APIHandler())
			defer c.Close()

			stream, err := c.Events(ctx, 0)
			if err != nil {
				return err
			}
			defer stream.Close()

			for e, err := stream.Next(); err == nil; e, err = stream.Next() {
				saw(e)
			}
			return nil
		},
	}

	for name, read := range readers {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newLargePool(t)
				ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
				defer cancel()
				time.AfterFunc(time.Second/2, func() { p.occupy(t, lastLargeWorker, time.Minute) })

				busy := map[string]bool{}
				err := read(ctx, p.observer, func(e agent.Event) {
					if e.Member != nil && e.Member.Busy == 1 {
						busy[e.Member.Name] = true
					}
				})
				if err != nil || len(busy) != largeWorkers {
					t.Errorf("busy workers in events: %v, error %v; want all %d", busy, err, largeWorkers)
				}
			})
		})
	}
}

func TestMasterInLargePoolAvoidsWorkersThatOthersFill(t *testing.T) {
	t.Parallel()
	for _, where := range []string{"", "free > 0"} {
		t.Run("where "+where, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newLargePool(t)
				p.occupy(t, lastLargeWorker-1, time.Minute)

				began := time.Now()
				_, err := holdSlot.Call(t.Context(), p.observer, tasks.Target{Where: where}, 0)
				if took := time.Since(began); err != nil || took > 100*time.Millisecond {
					t.Errorf("Call took %v, error %v; want it to run at once on the idle worker", took, err)
				}
			})
		})
	}
}

func TestTaskInLargePoolStartsWhenItsQueryFindsFreeSlot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newLargePool(t)
		p.occupy(t, lastLargeWorker, 3*time.Second)

		began := time.Now()
		_, err := holdSlot.Call(t.Context(), p.observer, tasks.Where(`name == "n3" and free > 0`), 0)
		if took := time.Since(began); err != nil || took > 4500*time.Millisecond {
			t.Errorf("Call took %v, error %v; want it to run a second after the slot is free", took, err)
		}
	})
}
