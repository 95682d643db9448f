package outcome

import (
	"slices"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

func TestSummaryTellsCancelledTasksFromFailedOnes(t *testing.T) {
	endings := Endings{Several: true, Causes: &Summary{Of: "task"}}
	endings.Add(0, "n1", &api.TaskStatus{Input: "a", Worker: "n1", State: tasks.StateFailed, Reason: tasks.Exit, ExitCode: 3}, nil)
	endings.Add(1, "n1", &api.TaskStatus{Input: "b", State: tasks.StateCancelled}, nil)

	want := []string{`1 of 2 tasks failed on n1 with exit status 3 (input "a")`, `1 of 2 tasks didn't finish (input "b"): cancelled`}
	if got := endings.Causes.Lines(); !slices.Equal(got, want) {
		t.Errorf("the summary is %q, want %q", got, want)
	}
}

func TestWorkersOfFailedSetupComeBeforeItsHint(t *testing.T) {
	task := &api.TaskStatus{
		Reason: tasks.SetupFailed,
		Error:  "setup failed: timed out; hint: allow more time (on n1" + phrase.NoWorkerLeftText,
		Cause:  &tasks.Cause{Code: tasks.CauseNoWorkerLeft, PrepareError: "setup failed: timed out; hint: allow more time", FailedOn: "n1"},
	}

	want := "setup failed on n1: timed out; hint: allow more time"
	if got := FailureText(task); got != want {
		t.Errorf("FailureText = %q, want %q", got, want)
	}
}
