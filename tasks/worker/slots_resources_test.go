package worker

import (
	"context"
	"maps"
	"sync"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/wire"
)

func needing(need string, slots int) func(*wire.Offer) {
	return func(o *wire.Offer) {
		o.Slots, o.Spec = uint32(slots), wire.AppendTask(nil, &tasks.Task{Kind: tasks.Command, Argv: []string{"{%}"}, Added: tasks.Added{Need: need}, UsesSlot: true})
	}
}

// holding runs attempts until the test ends them. Their numbers must differ.
type holding struct {
	mu       sync.Mutex
	attempts map[uint32]*execution.Attempt
	ends     map[uint32]context.CancelFunc
}

func (h *holding) Run(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	h.mu.Lock()
	h.attempts[a.N] = a
	ctx, h.ends[a.N] = context.WithCancel(ctx)
	h.mu.Unlock()
	<-ctx.Done()
	return tasks.Outcome{}
}

// withResources runs a test on a worker with two GPUs.
func withResources(t *testing.T, slots int, test func(*testing.T, *rig, *holding)) {
	h := &holding{attempts: map[uint32]*execution.Attempt{}, ends: map[uint32]context.CancelFunc{}}
	configure := func(c *Config) {
		c.Runners[tasks.Command] = h
		c.GPUCards = []string{"a", "b"}
		c.GPUEnv = func(numbers []int) map[string]string { return map[string]string{"V": []string{"a", "b"}[numbers[0]]} }
	}
	inRig(t, slots, configure, func(t *testing.T, r *rig) {
		r.w.SetResources(tasks.Resources{tasks.GPU: 2, tasks.Memory: 8e9, dispatch.Beside: 2}, []int{0, 1})
		test(t, r, h)
	})
}

func TestMastersShareTheGPUsOfAWorker(t *testing.T) {
	withResources(t, 4, func(t *testing.T, r *rig, run *holding) {
		a, heardA := r.link("a")
		b, heardB := r.link("b")
		offer(a, "a", 1, needing("gpu=1", 1))
		expect(t, heardA, "started 1")
		offer(b, "b", 2, needing("gpu=1,memory=5GB", 1))
		offer(b, "b", 3, needing("gpu=1", 1))
		offer(b, "b", 4, needing("memory=5GB", 1))
		offer(b, "b", 5, needing("gpu=0", 1))
		expect(t, heardB, "started 2, started 5")
		second := run.attempts[2]
		want := map[string]string{"SCAGENT_RESOURCE_GPU": "1", "V": "b", "SCAGENT_RESOURCE_MEMORY": "5000000000"}
		if !maps.Equal(second.Env, want) || second.MemoryBytes != 5e9 || second.Slot != 2 || second.Task.Argv[0] != "2" {
			t.Errorf("the second attempt is %+v, want slot 2, 5 GB and %v", second, want)
		}
		run.ends[1]()
		expect(t, heardB, "started 3")
		if third := run.attempts[3]; third.Env["V"] != "a" || third.Slot != 1 {
			t.Errorf("the third attempt has %v and slot %d, want those of the first", third.Env, third.Slot)
		}
	})
}

func TestNeedOfZeroStartsOnIdleWorker(t *testing.T) {
	withResources(t, 1, func(t *testing.T, r *rig, _ *holding) {
		l, h := r.link("a")
		offer(l, "a", 1, needing("gpu=0", 1))
		expect(t, h, "started 1")
	})
}

func TestOnlyAttemptsWithoutSlotPassOneThatTakesAll(t *testing.T) {
	withResources(t, 2, func(t *testing.T, r *rig, run *holding) {
		l, h := r.link("a")
		offer(l, "a", 1)
		offer(l, "a", 2, needing("", tasks.AllSlots))
		offer(l, "a", 3)
		for n := range uint32(3) { // one more than the worker allows
			offer(l, "a", 4+n, needing("", tasks.NoSlot))
		}
		expect(t, h, "started 1, started 4, started 5")
		run.ends[1]()
		expect(t, h, "result 1, started 2")
		if load := r.w.Load(); load.Busy != 2 {
			t.Errorf("load %+v, want 2 busy", load)
		}
	})
}

func TestQueuedAttemptIsRejectedWhenItsGPUIsGone(t *testing.T) {
	withResources(t, 2, func(t *testing.T, r *rig, _ *holding) {
		l, h := r.link("a")
		offer(l, "a", 1, needing("gpu=1", 1))
		offer(l, "a", 2, needing("gpu=2", 1))
		expect(t, h, "started 1")
		r.w.SetResources(tasks.Resources{tasks.GPU: 1}, nil)
		expect(t, h, "reject 2 refused")
	})
}
