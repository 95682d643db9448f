package master

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestTaskThatWaitsForDiskSpaceLeavesItsSlotToOthers(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		hasSpace := make(chan struct{})
		b.addWithSetups("w1", func(ctx context.Context, a *tasks.Attempt) tasks.Outcome {
			if a.Task.Setup == nil {
				return succeeded()
			}

			select {
			case <-hasSpace:
				return succeeded()
			default:
			}

			const step = "waits for disk space"
			a.Waiting(step)
			a.Postpone(&tasks.Postponement{Step: step, Ready: hasSpace, End: func() {}, ForSpace: true})
			<-hasSpace
			a.Waiting("")
			return tasks.Outcome{}
		})

		allSlots := func(o *tasks.Options) { o.Slots = 2 }
		large := b.submit(withSetup("make", tasks.Any(), allSlots))
		time.Sleep(time.Second)

		small := b.submit(cmd("x", tasks.Any(), allSlots))
		time.Sleep(time.Second)
		if got := small.Tasks()[0]; got.State != tasks.StateDone {
			t.Errorf("the next task is %s, want it done", got.State)
		}
		if got, _ := b.m.Task(large.Tasks()[0].ID); got.Phase != tasks.PhaseInputs {
			t.Errorf("the waiting task has the phase %q, want %q", got.Phase, tasks.PhaseInputs)
		}

		close(hasSpace)
		if got := b.wait(large)[0]; got.State != tasks.StateDone || got.Attempt != 1 {
			t.Errorf("the waiting task is %s by attempt %d, want it done by attempt 1", got.State, got.Attempt)
		}
	})
}

func TestListContinuesUntilSeveralOfItsTasksWaitForDiskSpace(t *testing.T) {
	for oversized, wantsRest := range map[int]bool{1: true, 8: false} {
		withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
			var ran atomic.Int64
			b.addWithSetups("w1", func(ctx context.Context, a *tasks.Attempt) tasks.Outcome {
				if a.Index < oversized {
					a.Postpone(&tasks.Postponement{Step: "waits for disk space", End: func() {}, ForSpace: true})
					return tasks.Outcome{}
				}
				ran.Add(1)
				return succeeded()
			})

			batch, err := b.m.OpenBatch(tasks.Any(), durableOptions(true), 20)
			if err != nil {
				t.Fatal(err)
			}
			task := withSetup("make", tasks.Any()).Task
			for range 20 {
				if _, err := batch.Add(t.Context(), &task); err != nil {
					t.Fatal(err)
				}
			}
			if err := batch.Commit(); err != nil {
				t.Fatal(err)
			}

			time.Sleep(5 * time.Second)
			if hasRest := int(ran.Load()) == 20-oversized; hasRest != wantsRest {
				t.Errorf("%d tasks have run beside %d that wait; want all others to run: %t", ran.Load(), oversized, wantsRest)
			}
		})
	}
}
