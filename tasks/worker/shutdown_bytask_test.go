package worker

import (
	"context"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/wire"
)

// A task that waits for the end of the agent must not delay it. A package manager does not wait, and must not be
// interrupted.
func TestDrainDoesNotWaitForTaskThatWaitsForIt(t *testing.T) {
	for _, c := range []struct {
		runs []string
		wait time.Duration
	}{
		{[]string{"systemctl"}, 0},
		{[]string{"apk"}, 5 * time.Second},
		{[]string{"dpkg", "systemctl"}, 5 * time.Second},
		{nil, 5 * time.Second},
	} {
		inRig(t, 1, func(cfg *Config) {
			cfg.Running = func([]string) map[string][]string {
				return map[string][]string{key("m", 1).Task.String(): c.runs}
			}
			cfg.Runners[tasks.Command] = runFunc(func(ctx context.Context, _ *execution.Attempt) tasks.Outcome {
				select {
				case <-time.After(time.Minute + 5*time.Second):
					return tasks.Outcome{}
				case <-ctx.Done():
					return tasks.Outcome{Code: tasks.Cancelled}
				}
			})
		}, func(t *testing.T, r *rig) {
			l, h := r.link("m")
			offer(l, "m", 1)
			offer(l, "m", 2, func(o *wire.Offer) { o.Task = tasks.ID{1} })
			time.Sleep(time.Minute)
			h.take()
			start := time.Now()
			r.w.BeginStop()
			if err := r.w.Drain(t.Context()); err != nil {
				t.Error(err)
			}
			if took := time.Since(start).Round(time.Second); took != c.wait {
				t.Errorf("with %q the worker was drained after %v, want %v", c.runs, took, c.wait)
			}
			expectAll(t, h, "reject 2 draining", "result 1")
		})
	}
}
