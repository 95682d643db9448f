//go:build integration

package scenarios

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
)

func TestOutputOfEarlierAttemptSurvivesLossOfLeader(t *testing.T) {
	t.Parallel()
	flaky := tasks.NewFunc("flaky", func(ctx context.Context, _ int) (int, error) {
		if tasks.FromContext(ctx).Attempt == 1 {
			panic("the first attempt breaks") // its stack goes to standard error
		}
		return 0, nil
	})

	agentlab.InKeptPool(t, 5, func(t *testing.T, p *agentlab.KeptPool) {
		k := p.Keep("n3", "n4", "n5")
		c := agentlab.ClientOf(t, p.Cluster, 1)

		task := agentlab.NapTask(0)
		task.Name = "flaky"
		s, err := c.Submit(t.Context(), api.SubmitRequest{Task: task, Options: api.OptionsSpec{Retry: 1}})
		if err != nil {
			t.Fatal(err)
		}
		p.AwaitDone(s.Run, 1)

		p.SwitchOff(p.Leader(k))
		time.Sleep(10 * time.Second)
		p.AwaitLeader()

		r, err := c.AttemptOutput(t.Context(), s.Run, 1, "stderr")
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()

		if text, err := io.ReadAll(r); err != nil || !strings.Contains(string(text), "the first attempt breaks") {
			t.Errorf("attempt 1 has written %q, %v; want its panic", text, err)
		}
	}, func(_ int, a *agent.Agent) { a.Handle(flaky) })
}
