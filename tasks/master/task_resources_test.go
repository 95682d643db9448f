package master

import (
	"context"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

func TestNeedsSurviveRestartAndRetry(t *testing.T) {
	report := func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		time.Sleep(time.Minute)
		return tasks.Outcome{Code: tasks.Exit, Exit: 1, Text: a.Env["SCAGENT_RESOURCE_GPU"]}
	}
	withJournals(t, 1, report, func(t *testing.T, b *cluster) {
		w := b.workers["w1"]
		info := w.info()
		info.Resources = tasks.Resources{tasks.GPU: 2}
		w.w.SetResources(info.Resources, nil)
		b.m.Update(info)
		ids := b.submitMany(2, tasks.Any(), func(o *tasks.Options) { o.Need = "gpu=2" })
		b.killMaster()
		b.startMaster()
		b.m.Update(info)
		rs := b.awaitFinal(ids)
		again, err := b.m.Repeat(ids[1])
		if err != nil {
			t.Fatal(err)
		}
		for i, r := range append(rs, b.wait(b.submit(again))...) {
			if r.Text != "0,1" {
				t.Errorf("task %d had the GPUs %q, want 0,1", i, r.Text)
			}
		}
	})
}
