package master

import (
	"context"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

func TestSampleHasExtremesFromBeforeRestart(t *testing.T) {
	const slow, large = 7, 9
	run := func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		o := succeeded()
		switch a.Index {
		case slow:
			time.Sleep(time.Second)
		case large:
			o.Cost = &tasks.Cost{MemoryBytes: 1 << 30}
		}
		time.Sleep(time.Second)
		return o
	}

	withJournals(t, 1, run, func(t *testing.T, b *cluster) {
		id := b.detachedList("x", 100, 1)
		for _, wait := range []time.Duration{20 * time.Second, 5 * time.Minute} {
			time.Sleep(wait)
			b.killMaster()
			b.restartMaster()
		}

		r, _ := b.m.Run(id)
		job, _ := r.Job(id)
		s := job.Sample(2)
		if !s.IsPartial || len(s.Spread) != 2 || s.Spread[1].Index < 50 {
			t.Fatalf("the sample is %+v, want one task of each half", s)
		}
		if n := len(s.Extremes); n == 0 || s.Extremes[0].Index != slow || s.Extremes[n-1].PeakMemoryBytes() != 1<<30 {
			t.Errorf("the extremes are %+v, want the tasks %d and %d", s.Extremes, slow, large)
		}
	})
}
