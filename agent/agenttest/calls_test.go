package agenttest_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/tasks"
)

var (
	same    = tasks.NewFunc("same", func(_ context.Context, n int) (int, error) { return n, nil })
	negated = tasks.NewFunc("negated", func(_ context.Context, n int) (int, error) { return -n, nil })
)

// startCaller returns the first of two agents, and a batch of it. Only the second agent has the functions.
func startCaller(t *testing.T, funcs ...tasks.Registered) (*agent.Agent, *agent.Batch) {
	c := agenttest.New(t, 2, func(i int, a *agent.Agent) {
		if i == 1 {
			return
		}
		for _, f := range funcs {
			if err := a.Handle(f); err != nil {
				t.Fatal(err)
			}
		}
	})
	c.WaitMembers(t)

	options := tasks.DefaultOptions()
	options.Ephemeral = true
	b, err := c.Agent(1).OpenBatch(tasks.Any(), options, 0)
	if err != nil {
		t.Fatal(err)
	}
	return c.Agent(1), b
}

func addCall[T any](t *testing.T, b *agent.Batch, f tasks.Func[T, T], in T) {
	task, _ := f.Task(in)
	if _, err := b.Add(t.Context(), &task); err != nil {
		t.Fatal(err)
	}
}

func TestSimilarCallsKeepTheirFunctionsArgumentsAndChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, b := startCaller(t, same, negated)
		for i := range 500 {
			if i%7 == 6 {
				addCall(t, b, negated, -i)
			} else {
				addCall(t, b, same, i)
			}
		}

		invalid, _ := same.Task(1)
		invalid.Shell = "true"
		if _, err := b.Add(t.Context(), &invalid); !errors.Is(err, tasks.ErrBadTask) {
			t.Errorf("Add of a call with a shell line = %v, want ErrBadTask", err)
		}

		b.Seal()
		for r := range b.Results(t.Context()) {
			if got, err := same.Result(&r); err != nil || got != r.Index {
				t.Errorf("result = %d, %v, want %d", got, err, r.Index)
			}
		}
	})
}

func TestIdleBatchContinuesAfterManyOtherTargets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := startCaller(t, same)
		addCall(t, b, same, 0)

		// The scheduler drops the idle class of the batch for these.
		for i := range 40 {
			if _, err := same.Call(t.Context(), a, tasks.Target{Except: []string{fmt.Sprint("x", i)}}, i); err != nil {
				t.Fatal(err)
			}
		}

		for i := range 5000 {
			addCall(t, b, same, i)
		}
		b.Seal()

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := b.Wait(ctx); err != nil {
			t.Fatal(err)
		}
	})
}

func TestCallWithWhereRunsOnOneWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var runs atomic.Int32
		slow := tasks.NewFunc("slow", func(_ context.Context, n int) (int, error) {
			runs.Add(1)
			time.Sleep(time.Second)
			return n, nil
		})

		c := agenttest.New(t, 3, func(_ int, a *agent.Agent) {
			if err := a.Handle(slow); err != nil {
				t.Fatal(err)
			}
		})
		c.WaitMembers(t)

		task, _ := slow.Task(1)
		res, err := c.Agent(1).Call(t.Context(), task, tasks.Where("slots > 0"))
		if err != nil || res.Err() != nil || runs.Load() != 1 {
			t.Errorf("Call = %v, %v after %d runs, want one run", res.Err(), err, runs.Load())
		}
	})
}

func TestCallKeepsTheOffsetOfTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nextDay := tasks.NewFunc("next", func(_ context.Context, at time.Time) (time.Time, error) { return at.AddDate(0, 0, 1), nil })
		a, _ := startCaller(t, nextDay)

		got, err := nextDay.Call(t.Context(), a, tasks.Any(), time.Date(2027, 1, 1, 0, 0, 0, 0, time.FixedZone("CET", 3600)))
		if want := "2027-01-02T00:00:00+01:00"; err != nil || got.Format(time.RFC3339) != want {
			t.Errorf("Call = %v, %v; want %s", got, err, want)
		}
	})
}
