package jobcmd

import (
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

func TestTaskInAPhaseDoesNotCountAsRunning(t *testing.T) {
	now := time.Now()
	task := &api.TaskStatus{State: tasks.StateRunning, Phase: tasks.PhaseInputs, StartedAt: &api.Time{Time: now.Add(-time.Minute)}}
	if got := runTime(task, now); got != "-" {
		t.Errorf("runTime = %q, want none", got)
	}

	const want = "0/3 done, 2 running, 1 preparing"
	if got := taskTotals(&api.RunSummary{Count: 3, Running: 3, Preparing: 1}, now); got != want {
		t.Errorf("taskTotals = %q, want %q", got, want)
	}
}
