package jobs

import (
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
)

func TestStatusShowsUsageOfRunningTasks(t *testing.T) {
	run := &api.RunOverview{Tasks: []api.TaskStatus{{State: tasks.StateRunning}}}

	for _, c := range []struct {
		usage         api.TaskUsage
		ofTask, ofRun string
	}{
		{api.TaskUsage{CPUSeconds: 192, CPUPercent: 198, MemoryBytes: 3 << 20}, "3m12s so far, 198% now", "CPU 3m12s (198%), 3.0 MiB"},
		{api.TaskUsage{MemoryBytes: 1 << 20}, "1.0 MiB now", "CPU 0.0s (0%), 1.0 MiB"},
		{api.TaskUsage{Unmeasured: api.UnmeasuredOldWorker}, "too old", "too old"},
	} {
		if got := formatTask(&run.Tasks[0], run, &schema.Report{}, &c.usage, time.Now(), 0); !strings.Contains(got, c.ofTask) {
			t.Errorf("the status of the task lacks %q:\n%s", c.ofTask, got)
		}

		usages := render.UsagesOf([]api.TaskUsage{c.usage})
		if got := formatRun(run, &schema.Report{}, nil, usages, time.Now(), 0); !strings.Contains(got, c.ofRun) {
			t.Errorf("the status of the run lacks %q:\n%s", c.ofRun, got)
		}
	}
}
