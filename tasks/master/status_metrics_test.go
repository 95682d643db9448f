package master

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

func TestFiguresCountStatesAndWaitingTimes(t *testing.T) {
	inBubble(t, 1, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		time.Sleep(10 * time.Second)
		if a.Task.Argv[0] == "bad" {
			return tasks.Outcome{Code: tasks.Exit, Exit: 1, Fault: tasks.FaultTask}
		}
		return succeeded()
	}, func(t *testing.T, b *cluster) {
		ephemeral := cmd("good", tasks.Any())
		ephemeral.Options.Ephemeral = true
		runs := []*Run{b.submit(cmd("good", tasks.Any())), b.submit(ephemeral), b.submit(cmd("bad", tasks.Any())), b.submit(cmd("never", tasks.Any()))}
		time.Sleep(time.Second)
		if c := b.m.Figures(); c.Running != 2 || c.Queued != 2 || len(c.Ended) != 0 {
			t.Errorf("Figures() = %+v, want 2 running and 2 queued", c)
		}
		runs[3].Cancel(tasks.StopCancel)
		for _, r := range runs {
			b.wait(r)
		}
		synctest.Wait()
		c := b.m.Figures()
		if c.Running != 0 || c.Queued != 0 || len(c.Ended) != 3 {
			t.Errorf("Figures() = %+v, want all ended, in 3 ways", c)
		}
		for e, want := range map[Ending]struct {
			tasks  uint64
			waited time.Duration // the sum, rounded down
		}{
			{tasks.Command, tasks.StateDone, tasks.OK}:             {2, 0},
			{tasks.Command, tasks.StateFailed, tasks.Exit}:         {1, 10 * time.Second},
			{tasks.Command, tasks.StateCancelled, tasks.Cancelled}: {1, time.Second},
		} {
			got := c.Ended[e]
			if got.Tasks != want.tasks || got.Waited.Count() != want.tasks || got.Waited.Seconds() < want.waited.Seconds() || got.Waited.Seconds() > want.waited.Seconds()+0.2 {
				t.Errorf("Figures().Ended[%v] = %+v, want %d that waited for %v", e, got, want.tasks, want.waited)
			}
		}
	})
}
