package worker

import (
	"context"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

func TestWorkerSaysThatNeededMemoryIsNoLimit(t *testing.T) {
	configure := func(c *Config) {
		c.NoMemoryLimit = func(tasks.Kind) string { return "no cgroup" }
		c.Runners[tasks.Command] = runFunc(func(context.Context, *execution.Attempt) tasks.Outcome {
			time.Sleep(time.Minute)
			return tasks.Outcome{}
		})
	}

	inRig(t, 1, configure, func(t *testing.T, r *rig) {
		r.w.SetResources(tasks.Resources{tasks.Memory: 8e9}, nil)
		link, heard := r.link("a")

		offer(link, "a", 1, needing("memory=1GB", 1))
		expect(t, heard, "started 1")
		if list := r.w.List(); len(list) != 1 || list[0].NoMemoryLimit != "no cgroup" {
			t.Errorf("List() = %+v, want one attempt with the reason", list)
		}
		time.Sleep(time.Minute)
		expect(t, heard, "result 1  no cgroup")

		offer(link, "a", 2)
		time.Sleep(time.Minute)
		expect(t, heard, "started 2, result 2")
	})
}
