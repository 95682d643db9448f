package master

import (
	"errors"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestEphemeralBatchHalts(t *testing.T) {
	inBubble(t, 1, new(starts).run, func(t *testing.T, b *cluster) {
		s := cmd("w1", tasks.Any()) // it fails there
		s.Options.Ephemeral = true
		s.Options.Pace = &tasks.Pace{Halt: tasks.Halt{What: "fail", Count: 2}}
		batch, err := b.m.OpenBatch(s.Target, s.Options, 0)
		if err != nil {
			t.Fatal(err)
		}

		for i, want := range []error{nil, nil, tasks.ErrSealed} {
			if _, err := batch.Add(t.Context(), &s.Task); !errors.Is(err, want) {
				t.Errorf("Add after %d failures = %v, want %v", i, err, want)
			}
			time.Sleep(time.Minute)
		}
	})
}

func TestShareHaltsBatchWhenItIsSealed(t *testing.T) {
	inBubble(t, 1, new(starts).run, func(t *testing.T, b *cluster) {
		s := cmd("w1", tasks.Any()) // it fails there
		s.Options.Pace = &tasks.Pace{Pause: time.Hour, Halt: tasks.Halt{What: "fail", Percent: 50}}
		batch, err := b.m.OpenBatch(s.Target, s.Options, 0)
		if err != nil {
			t.Fatal(err)
		}

		for range 2 {
			if _, err := batch.Add(t.Context(), &s.Task); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
		}

		batch.Seal()
		time.Sleep(time.Second)
		if got, _, _ := b.m.Overview(batch.ID()); got.Failed != 1 || got.Cancelled != 1 {
			t.Errorf("the batch has %+v, want a failed and a cancelled task", got.Counts)
		}
	})
}
