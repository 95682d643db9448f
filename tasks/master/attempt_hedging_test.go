package master

import (
	"context"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

func TestStragglerGetsSlotAsSoonAsItIsIdle(t *testing.T) {
	const usual = 1100 * time.Millisecond
	run := func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		if a.Task.Argv[0] == "slow" && a.N == 1 {
			return stopped(ctx)
		}
		time.Sleep(usual)
		return succeeded()
	}

	inBubble(t, 2, run, func(t *testing.T, b *cluster) {
		options := tasks.DefaultOptions()
		options.Hedge = true
		options.Slots = 2 // a whole worker
		batch, err := b.m.OpenBatch(tasks.Any(), options, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, what := range []string{"slow", "fast", "fast", "fast", "fast"} {
			if _, err := batch.Add(t.Context(), &tasks.Task{Kind: tasks.Command, Argv: []string{what}}); err != nil {
				t.Fatal(err)
			}
		}
		batch.Seal()

		begin := time.Now()
		b.wait(batch.Run)
		if took, want := time.Since(begin), 5*usual; took < want || took > want+30*time.Millisecond {
			t.Errorf("the list has taken %v, want the %v that the sound worker needs for all tasks", took, want)
		}
	})
}
