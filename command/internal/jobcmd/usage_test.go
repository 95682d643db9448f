package jobcmd

import (
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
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
	} {
		if got := formatTask(&run.Tasks[0], run, &api.Report{}, &c.usage, "", time.Now(), 0); !strings.Contains(got, c.ofTask) {
			t.Errorf("the status of the task lacks %q:\n%s", c.ofTask, got)
		}

		usages := render.UsagesOf([]api.TaskUsage{c.usage})
		if got := formatRun(run, &api.Report{}, nil, usages, "", time.Now(), 0); !strings.Contains(got, c.ofRun) {
			t.Errorf("the status of the run lacks %q:\n%s", c.ofRun, got)
		}
	}
}

func TestStatusSaysThatNeededMemoryIsNoLimit(t *testing.T) {
	const want = "-need memory is only a reservation on n1: no cgroup\n"
	running := api.TaskStatus{State: tasks.StateRunning, Worker: "n1"}
	ended := api.TaskStatus{State: tasks.StateDone, Worker: "n1", Cause: &tasks.Cause{NoMemoryLimit: "no cgroup"}}

	for task, usage := range map[*api.TaskStatus]*api.TaskUsage{&running: {NoMemoryLimit: "no cgroup"}, &ended: nil} {
		run := &api.RunOverview{Tasks: []api.TaskStatus{*task}}
		for _, got := range []string{
			formatTask(task, run, &api.Report{}, usage, "", time.Now(), 0),
			formatRun(run, &api.Report{}, nil, render.Usages{task.ID: usage}, "", time.Now(), 0),
		} {
			if !strings.Contains(got, want) {
				t.Errorf("the status lacks %q:\n%s", want, got)
			}
		}
	}
}

func TestTerminalShowsOnePeak(t *testing.T) {
	task := api.TaskStatus{State: tasks.StateDone, MaxRSSBytes: 2e6}
	report := api.Report{Largest: &api.TaskReport{PeakMemoryBytes: 2e6}}

	for _, c := range []struct {
		report       *api.Report
		width, peaks int
	}{{&report, 100, 1}, {&api.Report{}, 100, 1}, {&report, 0, 2}} {
		text := formatTask(&task, &api.RunOverview{}, c.report, nil, "", time.Now(), c.width)
		if got := strings.Count(strings.ToLower(text), "peak"); got != c.peaks {
			t.Errorf("with the width %d there are %d peaks, want %d:\n%s", c.width, got, c.peaks, text)
		}
	}
}
