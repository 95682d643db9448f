package worker

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/wire"
)

// fewDescriptors is a process in which each task opens five files for a minute, and fails if there are none left.
type fewDescriptors struct {
	limit                int
	open, done, failures atomic.Int64
}

func (f *fewDescriptors) Limit() int { return f.limit }
func (f *fewDescriptors) Open() int  { return int(f.open.Load()) }

func (f *fewDescriptors) run(ctx context.Context, _ *execution.Attempt) tasks.Outcome {
	time.Sleep(100 * time.Millisecond)
	defer f.open.Add(-5)
	if f.open.Add(5) > int64(f.limit) {
		f.failures.Add(1)
		return tasks.Outcome{Code: tasks.Busy}
	}

	select {
	case <-ctx.Done():
		return tasks.Outcome{Code: tasks.Timeout}
	case <-time.After(time.Minute):
		f.done.Add(1)
		return tasks.Outcome{}
	}
}

func (f *fewDescriptors) configure(c *Config) {
	running(f.run)(c)
	c.Descriptors = f
}

func TestTasksWaitForDescriptors(t *testing.T) {
	for limit, rounds := range map[int]time.Duration{5: 40, 160: 2, 100_000: 1} {
		f := &fewDescriptors{limit: limit}
		inRig(t, 40, f.configure, func(t *testing.T, r *rig) {
			l, _ := r.link("a")
			for n := range uint32(40) {
				offer(l, "a", n+1, func(o *wire.Offer) { o.Timeout = 70 * time.Second }) // the wait does not count
			}

			time.Sleep(rounds * 65 * time.Second)
			if done, failures := f.done.Load(), f.failures.Load(); done != 40 || failures > 0 {
				t.Errorf("limit %d: %d tasks are done and %d have failed, want all done", limit, done, failures)
			}
		})
	}
}

func TestTaskWithoutSlotDoesNotWaitForDescriptors(t *testing.T) {
	f := &fewDescriptors{limit: 20}
	inRig(t, 2, f.configure, func(t *testing.T, r *rig) {
		r.w.SetResources(tasks.Resources{dispatch.Beside: 1}, nil)
		l, heard := r.link("a")
		offer(l, "a", 1)
		heard.take()
		offer(l, "a", 2)
		offer(l, "a", 3, needing("", tasks.NoSlot))

		time.Sleep(65 * time.Second)
		got := heard.take()
		if !strings.Contains(got, "result 1") || !strings.Contains(got, "result 3") || strings.Contains(got, "result 2") {
			t.Errorf("the master heard %q, want the results of 1 and 3", got)
		}
	})
}
