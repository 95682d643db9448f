package master

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

// The cluster has no gossip, so the master learns only from the link that the worker is unavailable.
func TestUnavailableWorkerStartsOnlyForcedTasksWithoutGossip(t *testing.T) {
	var starts atomic.Int32
	count := func(context.Context, *execution.Attempt) tasks.Outcome {
		starts.Add(1)
		time.Sleep(time.Second)
		return succeeded()
	}

	inBubble(t, 1, count, func(t *testing.T, b *cluster) {
		w := b.workers["w1"].w
		b.submit(cmd("first", tasks.Any(), func(o *tasks.Options) { o.Slots = int(w.Load().Slots) }))
		movable := b.submit(cmd("movable", tasks.Any()))
		patient := b.submit(cmd("patient", tasks.On("w1"), func(o *tasks.Options) { o.WaitWorkers = time.Hour }))
		hasty := b.submit(cmd("hasty", tasks.On("w1")))
		time.Sleep(500 * time.Millisecond)

		w.SetAvailable(false)
		if r := b.wait(hasty)[0]; r.Code != tasks.NeverReached || !strings.Contains(r.Text, "marked unavailable") {
			t.Errorf("a task that may wait 10 s ends with %s, %q; want never reached, with the reason", r.Code, r.Text)
		}
		if r := b.wait(b.submit(cmd("forced", tasks.Target{On: []string{"w1"}, Force: true})))[0]; r.State != tasks.StateDone {
			t.Errorf("the forced task is %s, want done", r.State)
		}
		if n := starts.Load(); n != 2 {
			t.Errorf("%d tasks have started, want the first and the forced one", n)
		}

		w.SetAvailable(true)
		for _, run := range []*Run{movable, patient} {
			if r := b.wait(run)[0]; r.State != tasks.StateDone {
				t.Errorf("a task that has waited is %s, %q; want done", r.State, r.Text)
			}
		}
	})
}
