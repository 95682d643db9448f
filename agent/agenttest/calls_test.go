package agenttest_test

import (
	"context"
	"errors"
	"fmt"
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
