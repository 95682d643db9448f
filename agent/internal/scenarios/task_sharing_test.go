//go:build integration

package scenarios

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

func twoSlots(_ int, cfg *agent.Config) { cfg.Slots = 2 }

func TestOwnersGetEqualShares(t *testing.T) {
	const list, singles, schedule = 1, 2, 3
	for _, c := range []struct {
		name    string
		hosts   [3]int
		keepers bool
	}{
		{"one master", [3]int{3, 3, 3}, false},
		{"two masters", [3]int{3, 3, 4}, false},
		{"a master each", [3]int{2, 3, 4}, false},
		{"keepers", [3]int{3, 3, 4}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			suite.ThoroughUnless(t, !c.keepers)
			if competing := !c.keepers && c.hosts[0] != c.hosts[2]; competing {
				suite.Long(t) // the shares differ by a few tasks, which is too much for a short count
			}

			inLastingPool(t, 4, func(t *testing.T, p *agentlab.KeptPool) {
				if c.keepers {
					p.Keep("n1")
				}

				bob := p.ClientOf("bob", c.hosts[1])
				for range suite.Size(300, 1000) {
					p.SubmitSingle(bob, singles)
				}
				p.SubmitList(p.ClientOf("ann", c.hosts[0]), api.BatchRequest{}, list, 500)

				var every api.BatchRequest
				every.Options.Every = "10s"
				p.SubmitList(p.ClientOf("cy", c.hosts[2]), every, schedule, suite.Size(300, 500))
				time.Sleep(15 * time.Second)

				p.Mu.Lock()
				clear(p.Started)
				p.Mu.Unlock()

				// Three owners take turns at the fourth slot, and the order of simultaneous ends decides some turns.
				// That shifts up to ten starts, so each owner needs far more than a hundred.
				time.Sleep(time.Duration(suite.Size(3, 5)) * time.Minute)

				p.Mu.Lock()
				defer p.Mu.Unlock()
				least := min(p.Started[list], p.Started[singles], p.Started[schedule])
				most := max(p.Started[list], p.Started[singles], p.Started[schedule])
				t.Logf("starts: %v", p.Started)
				if least == 0 || least*10 < most*9 {
					t.Errorf("the list, the single jobs and the schedule have started %v tasks, want equal shares", p.Started)
				}
			}, twoSlots)
		})
	}
}

func TestWaitingJobNamesOwnerOnAnotherHost(t *testing.T) {
	t.Parallel()
	inLastingPool(t, 4, func(t *testing.T, p *agentlab.KeptPool) {
		p.SubmitList(p.ClientOf("ann", 3), api.BatchRequest{}, 1, 100)
		bob := p.ClientOf("bob", 4)
		run := p.SubmitList(bob, api.BatchRequest{}, 2, 100)

		p.Await(func() error {
			o, err := bob.Run(t.Context(), run)
			if !strings.Contains(o.Waits, "ann@n3 uses") {
				return fmt.Errorf("the run waits with %q, error %v; want the name of the other owner", o.Waits, err)
			}
			return nil
		})
	}, twoSlots)
}

func TestJobThatWaitsAtWorkerNamesOwnerOnAnotherHost(t *testing.T) {
	t.Parallel()
	block := tasks.NewFunc("block", func(ctx context.Context, _ int) (int, error) {
		<-ctx.Done()
		return 0, ctx.Err()
	})

	agentlab.InKeptPool(t, 4, func(t *testing.T, p *agentlab.KeptPool) {
		blocking := agentlab.NapTask(0)
		blocking.Name = "block"
		ann := p.ClientOf("ann", 3)
		for range 4 {
			if _, err := ann.Submit(t.Context(), api.SubmitRequest{Task: blocking}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(5 * time.Second)

		bob := p.ClientOf("bob", 4)
		run := p.SubmitSingle(bob, 1)
		p.Await(func() error {
			o, err := bob.Run(t.Context(), run)
			if !strings.Contains(o.Waits, "(ann@n3 uses 2)") {
				return fmt.Errorf("the run waits with %q, error %v; want the name of the other owner", o.Waits, err)
			}
			return nil
		})
	}, twoSlots, func(_ int, a *agent.Agent) { a.Handle(block) })
}

func TestOwnerAndCancellerAreKept(t *testing.T) {
	t.Parallel()
	for _, keepers := range []bool{false, true} {
		t.Run(fmt.Sprint("keepers=", keepers), func(t *testing.T) {
			inLastingPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
				if keepers {
					p.Keep("n1")
				}

				var later api.BatchRequest
				later.Options.Every = "1h"
				list := p.SubmitList(p.ClientOf("ann", 3), later, 1, 3)
				single := p.SubmitSingle(p.ClientOf("bob", 3), 2)
				for _, run := range []tasks.ID{single, list} {
					if _, err := p.ClientOf("cy", 2).Cancel(t.Context(), run, tasks.StopCancel); err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(5 * time.Second)
				p.Kill(3)
				p.Restart(t, 3)

				for owner, n := range map[string]int{"ann@n3": 3, "bob@n3": 1} {
					c := p.ClientOf("ann", 3).OwnedBy(owner)
					p.Await(func() error {
						runs, err := c.Runs(t.Context(), 1)
						if len(runs) != 1 || runs[0].Owner != owner {
							return fmt.Errorf("the runs of %s are %+v, error %v", owner, runs, err)
						}

						all, err := c.Tasks(t.Context(), client.Filter{Newest: true})
						if len(all) != n || all[0].Owner != owner || all[0].CancelledBy != "cy@n2" {
							return fmt.Errorf("the tasks of %s are %+v, error %v; want %d, cancelled by cy@n2", owner, all, err, n)
						}
						return nil
					})
				}
			})
		})
	}
}

func TestOwnersOfLongAndShortTasksHoldEqualSlots(t *testing.T) {
	t.Parallel()
	const long, short = 10, 1 // seconds

	for _, c := range []struct {
		name  string
		hosts [2]int
		slots [2]int
	}{
		{"one master", [2]int{3, 3}, [2]int{1, 2}},
		{"two masters", [2]int{3, 4}, [2]int{2, 2}},
		{"two masters, single slots", [2]int{3, 4}, [2]int{1, 1}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var held [long + 1]atomic.Int64
			hold := tasks.NewFunc("hold", func(ctx context.Context, seconds int) (int, error) {
				for i := 0; i < seconds && ctx.Err() == nil; i++ {
					time.Sleep(time.Second)
					held[seconds].Add(1)
				}
				return 0, nil
			})

			inLastingPool(t, 4, func(t *testing.T, p *agentlab.KeptPool) {
				for i, seconds := range []int{long, short} {
					task := api.BatchTask{TaskSpec: agentlab.NapTask(seconds)}
					task.Name = "hold"

					owner := p.ClientOf(fmt.Sprint("user", i), c.hosts[i])
					_, err := owner.HandOver(t.Context(), api.BatchRequest{}, func(send func(any) error) (err error) {
						for n := 0; n < 300 && err == nil; n++ {
							err = send(&task)
						}
						return err
					})
					if err != nil {
						t.Fatal(err)
					}
				}

				time.Sleep(15 * time.Second)
				held[long].Store(0)
				held[short].Store(0)
				time.Sleep(80 * time.Second)

				percent := 100 * held[short].Load() / (held[long].Load() + held[short].Load())
				t.Logf("the short tasks held %d %%", percent)
				if percent < 35 || percent > 65 {
					t.Errorf("the short tasks held %d %% of the slots, want about half", percent)
				}
			}, func(i int, cfg *agent.Config) { cfg.Slots = c.slots[(i-1)%2] }, func(_ int, a *agent.Agent) { a.Handle(hold) })
		})
	}
}
