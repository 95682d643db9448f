//go:build integration

package scenarios

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

// hop is the argument of a function that calls itself on each of some nodes in turn. An empty name stands for any.
type hop struct{ Rest []string }

var relayCall = tasks.NewFunc[hop, int]("relay", nil)

func targetOf(name string) tasks.Target {
	if name == "" {
		return tasks.Any()
	}
	return tasks.On(name)
}

// withRelay registers relayCall, which returns the number of further calls.
func withRelay(o tasks.CallOptions) agenttest.Setup {
	return func(_ int, a *agent.Agent) {
		a.Handle(tasks.NewFunc("relay", func(ctx context.Context, in hop) (int, error) {
			time.Sleep(time.Second)
			if len(in.Rest) == 0 {
				return 0, nil
			}

			n, err := relayCall.With(o).Call(ctx, a, targetOf(in.Rest[0]), hop{in.Rest[1:]})
			return n + 1, err
		}))
	}
}

func TestFunctionLendsItsSlotToItsCalls(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		nodes   int
		routes  [][]string
		options tasks.CallOptions
	}{
		"on one node":             {nodes: 1, routes: [][]string{{"", ""}}},
		"by the name of the node": {nodes: 1, routes: [][]string{{"n1", "n1"}}},
		"in a recursion":          {nodes: 2, routes: [][]string{make([]string, 8)}},
		"through another node":    {nodes: 2, routes: [][]string{{"n1", "n2", "n1"}}},
		"between two full nodes":  {nodes: 2, routes: [][]string{{"n1", "n2"}, {"n2", "n1"}}},
		"for another master":      {nodes: 2, routes: [][]string{{"n2", "n2"}}},
		"with all slots":          {nodes: 1, routes: [][]string{{"", "", ""}}, options: tasks.CallOptions{Slots: tasks.AllSlots}},
		"at most once":            {nodes: 1, routes: [][]string{{"", ""}}, options: tasks.CallOptions{AtMostOnce: true}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				pool := agenttest.New(t, c.nodes, withRelay(c.options))
				pool.WaitMembers(t)

				ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()

				var calls sync.WaitGroup
				for i := range suite.Amount(12, 80) {
					route := c.routes[i%len(c.routes)]
					options := c.options
					options.Priority = i % 3

					calls.Go(func() {
						n, err := relayCall.With(options).Call(ctx, pool.Agent(1), targetOf(route[0]), hop{route[1:]})
						if n != len(route)-1 || err != nil {
							t.Errorf("call %d = %d, %v; want %d", i, n, err, len(route)-1)
						}
					})
				}
				calls.Wait()
			})
		})
	}
}

// gauge remembers how many functions have run at once.
type gauge struct {
	mu        sync.Mutex
	now, most int
}

func (g *gauge) enter() (leave func()) {
	change := func(n int) {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.now += n
		g.most = max(g.most, g.now)
	}

	change(1)
	return func() { change(-1) }
}

func TestSlotsBoundOuterFunctionsAndTheirBatches(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var outers, inners gauge
		var a *agent.Agent

		inner := tasks.NewFunc("inner", func(context.Context, int) (int, error) {
			defer inners.enter()()
			time.Sleep(time.Second)
			return 1, nil
		})
		outer := tasks.NewFunc("outer", func(ctx context.Context, n int) (sum int, err error) {
			defer outers.enter()()
			batch, err := a.OpenBatch(tasks.Any(), tasks.DefaultOptions(), 0)
			for i := 0; i < n && err == nil; i++ {
				task, _ := inner.Task(i)
				_, err = batch.Add(ctx, &task)
			}
			if err != nil {
				return 0, err
			}

			batch.Seal()
			for r := range batch.Results(ctx) {
				one, _ := inner.Result(&r)
				sum += one
			}
			return sum, nil
		})
		a = agenttest.New(t, 1, func(_ int, a *agent.Agent) { a.Handle(inner, outer) }).Agent(1)

		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()

		var calls sync.WaitGroup
		for range 6 {
			calls.Go(func() {
				if sum, err := outer.Call(ctx, a, tasks.Any(), 10); sum != 10 || err != nil {
					t.Errorf("Call = %d, %v; want 10", sum, err)
				}
			})
		}
		calls.Wait()

		if outers.most != 2 || inners.most != 2 {
			t.Errorf("%d outer and %d inner functions ran at once in 2 slots", outers.most, inners.most)
		}
	})
}

func TestCallOfFunctionAvoidsWorkersThatAreFull(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		long := tasks.NewFunc("long", func(ctx context.Context, _ int) (int, error) {
			<-ctx.Done()
			return 0, nil
		})
		pool := agenttest.New(t, 4, withRelay(tasks.CallOptions{}), func(_ int, a *agent.Agent) { a.Handle(long) })
		pool.WaitMembers(t)

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		for _, name := range []string{"n1", "n2", "n2", "n3", "n3", "n4", "n4"} {
			go long.Call(ctx, pool.Agent(1), tasks.On(name), 0)
		}
		time.Sleep(5 * time.Second)

		for range 10 {
			if _, err := relayCall.Call(ctx, pool.Agent(1), tasks.On("n1"), hop{[]string{""}}); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestStopReturnsInTimeAndNamesFunctionThatIgnoresItsContext(t *testing.T) {
	t.Parallel()
	for _, callerGivesUp := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			release := make(chan struct{})
			defer close(release)

			var hasObeyed atomic.Bool
			deaf := tasks.NewFunc("deaf", func(context.Context, int) (int, error) {
				<-release
				return 0, nil
			})
			polite := tasks.NewFunc("polite", func(ctx context.Context, _ int) (int, error) {
				<-ctx.Done()
				time.Sleep(100 * time.Millisecond)
				hasObeyed.Store(true)
				return 0, ctx.Err()
			})
			a := agenttest.New(t, 1, func(_ int, a *agent.Agent) { a.Handle(deaf, polite) }).Agent(1)

			caller, giveUp := context.WithCancelCause(t.Context())
			defer giveUp(nil)
			go deaf.Call(caller, a, tasks.Any(), 0)
			go polite.Call(t.Context(), a, tasks.Any(), 0)

			time.Sleep(time.Second)
			if callerGivesUp {
				giveUp(errors.New("enough"))
			}

			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			began := time.Now()
			err := a.Stop(ctx)

			if took := time.Since(began); took > 2600*time.Millisecond || !hasObeyed.Load() {
				t.Errorf("Stop took %v, and has waited for the other function: %v", took, hasObeyed.Load())
			}
			if err == nil || !strings.Contains(err.Error(), `function "deaf"`) || strings.Contains(err.Error(), "polite") {
				t.Errorf("Stop = %v, want an error that names only the function deaf", err)
			}
		})
	}
}

func TestFunctionCanCallOthersWhileItsAgentStops(t *testing.T) {
	t.Parallel()
	for _, node := range []string{"", "n1"} {
		synctest.Test(t, func(t *testing.T) {
			a := agenttest.New(t, 1, withRelay(tasks.CallOptions{})).Agent(1)

			var calls sync.WaitGroup
			for range 2 {
				calls.Go(func() {
					if _, err := relayCall.Call(t.Context(), a, tasks.Any(), hop{[]string{node, node}}); err != nil {
						t.Error(err)
					}
				})
			}
			time.Sleep(time.Second / 2)

			began := time.Now()
			if err := a.Stop(t.Context()); err != nil || time.Since(began) > 6*time.Second {
				t.Errorf("Stop = %v after %v, want it to end with the calls", err, time.Since(began))
			}
			calls.Wait()
		})
	}
}

func TestCallOfFunctionPassesTaskThatWaitsForItsDrainingWorker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := agenttest.New(t, 1, withRelay(tasks.CallOptions{})).Agent(1)

		// Two functions take the slots, and the third waits.
		for range 3 {
			go relayCall.Call(t.Context(), a, tasks.On("n1"), hop{[]string{"n1", "n1"}})
		}
		time.Sleep(time.Second / 2)

		began := time.Now()
		if err := a.Drain(t.Context()); err != nil || time.Since(began) > 6*time.Second {
			t.Errorf("Drain = %v after %v, want it to end with the calls", err, time.Since(began))
		}
	})
}
