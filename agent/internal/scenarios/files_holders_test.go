//go:build integration

package scenarios

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/tasks"
)

func TestInputPassesTheSlowLinksOfSubmittersOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		length := tasks.NewFunc("length", func(_ context.Context, b []byte) (int, error) { return len(b), nil })
		c := agenttest.New(t, 5, agenttest.KeepState(t), func(_ int, a *agent.Agent) { a.Handle(length) })
		c.WaitMembers(t)
		c.Net.SetRate(c.Host(1), slowLinkSpeed)
		c.Net.SetRate(c.Host(2), slowLinkSpeed)

		timeToCall := func(master int, worker string, input []byte) time.Duration {
			time.Sleep(time.Minute) // earlier chains end
			began := time.Now()
			if got, err := length.Call(t.Context(), c.Agent(master), tasks.On(worker), input); err != nil || got != len(input) {
				t.Fatalf("Call = %d, %v; want %d", got, err, len(input))
			}
			return time.Since(began)
		}

		input := slowFile()
		timeToCall(1, "n3", input)
		if took := timeToCall(1, "n4", input); took > slowFileTime/4 {
			t.Errorf("the second worker took %v; want the input to come from the first", took)
		}

		// Another input makes the second master ask n3 for its inventory.
		timeToCall(2, "n3", make([]byte, slowFileBytes))
		if took := timeToCall(2, "n5", input); took > slowFileTime/4 {
			t.Errorf("the call of another master took %v; want the input to come from a worker", took)
		}
	})
}
