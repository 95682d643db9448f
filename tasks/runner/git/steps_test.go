package git

import (
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestFailureAfterFirstCommandIsNotBusy(t *testing.T) {
	for steps, want := range map[int]tasks.Code{1: tasks.Busy, 2: tasks.Internal} {
		if out := merge(tasks.Outcome{Code: tasks.Busy, Fault: tasks.FaultStart}, &tasks.Outcome{Steps: make([]tasks.Step, steps)}); out.Code != want {
			t.Errorf("when command %d cannot be started the code is %s, want %s", steps, out.Code, want)
		}
	}
}

func TestStepsUseTheShellOfTheWorker(t *testing.T) {
	for goos, want := range map[string]string{"windows": "cmd", "linux": "sh"} {
		got := withOwnShell(goos, []string{"sh", "-c", "make all"})
		if got[0] != want || asTyped(got) != "make all" {
			t.Errorf("withOwnShell(%s) = %q, want the line for %s", goos, got, want)
		}
	}
}
