package jobcmd

import (
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// tableOf returns the table of tasks.
func tableOf(now time.Time, width int, list ...api.TaskStatus) string {
	t := TaskTable{Now: now, Width: width}
	for i := range list {
		t.Task(&list[i])
	}
	return t.String()
}

func TestTasksTable(t *testing.T) {
	at := func(s int) *api.Time { return &api.Time{Time: time.Date(2026, 1, 2, 3, 4, s, 0, time.UTC)} }
	now := at(59).Time
	for _, c := range []struct {
		name string
		task api.TaskStatus
		want string // without its id
	}{
		{"queued", api.TaskStatus{State: tasks.StateQueued, QueuedAt: at(1), Waits: "there are no workers"}, "queued - 58s - there are no workers"},
		{"running", api.TaskStatus{State: tasks.StateRunning, Worker: "n1", QueuedAt: at(1), StartedAt: at(2)}, "running n1 58s 57s -"},
		{"running again", api.TaskStatus{State: tasks.StateRunning, Worker: "n1", StartedAt: at(2), Attempt: 2, Attempts: []api.AttemptStatus{{Attempt: 1}}}, "running n1 - 57s attempt 2"},
		{"only moved", api.TaskStatus{State: tasks.StateRunning, Worker: "n1", StartedAt: at(2), Attempt: 2}, "running n1 - 57s -"},
		{"running by a clock that is ahead", api.TaskStatus{State: tasks.StateRunning, Worker: "n1", StartedAt: &api.Time{Time: now.Add(time.Hour)}}, "running n1 - 0s -"},
		{"done", api.TaskStatus{State: tasks.StateDone, Worker: "n1", QueuedAt: at(1), StartedAt: at(2), FinishedAt: at(5)}, "done n1 58s 3s -"},
		{"long", api.TaskStatus{State: tasks.StateDone, Worker: "n1", StartedAt: at(0), FinishedAt: &api.Time{Time: at(0).Add(2*time.Hour + 300*time.Millisecond)}}, "done n1 - 2h -"},
		{"failed", api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Exit, ExitCode: 3, Worker: "n\x1b1", StartedAt: at(2), FinishedAt: at(3)}, `failed n\x1b1 - 1s exit 3`},
		{"failed again", api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Exit, ExitCode: 7, Attempt: 3, Attempts: []api.AttemptStatus{{Attempt: 2}}}, "failed - - - attempt 3: exit 7"},
		{"timed out", api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Timeout, Error: "timed out after 2s"}, "failed - - - timed out after 2s"},
		{"never started", api.TaskStatus{State: tasks.StateCancelled}, "cancelled - - - -"},
	} {
		c.task.Kind = tasks.Command
		lines := strings.Split(tableOf(now, 0, c.task), "\n")
		if got := strings.Join(strings.Fields(lines[1])[2:], " "); got != c.want || !strings.HasPrefix(lines[0], "ID ") {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestStatusDoesNotDenyInterruptedAttempt(t *testing.T) {
	task := api.TaskStatus{Attempts: []api.AttemptStatus{{Attempt: 1, Worker: "n2"}}}
	if got := formatTask(&task, &api.RunOverview{}, &api.Report{}, nil, "", time.Now(), 0); strings.Contains(got, "not started yet") {
		t.Errorf("the status is %q, although an attempt has started", got)
	}
}

func TestStatusShowsAttempt(t *testing.T) {
	for n, want := range map[uint32]string{0: "not started yet", 1: "1", 3: "3"} {
		text := formatTask(&api.TaskStatus{Attempt: n}, &api.RunOverview{}, &api.Report{}, nil, "", time.Now(), 0)
		if got := strings.Join(strings.Fields(text), " "); !strings.HasSuffix(got, "Attempt: "+want) {
			t.Errorf("the status of attempt %d is %q, want %q", n, got, want)
		}
	}
}

func TestKeyIsShown(t *testing.T) {
	task := api.TaskStatus{Key: "charge/17"}
	run := api.RunOverview{Key: task.Key}
	table := TaskTable{ShowsKeys: true}
	table.Task(&task)

	for _, text := range []string{
		formatTask(&task, &run, &api.Report{}, nil, "", time.Now(), 0),
		formatRun(&run, &api.Report{}, nil, nil, "", time.Now(), 0),
		table.String(),
	} {
		if !strings.Contains(text, task.Key) {
			t.Errorf("the key is missing from\n%s", text)
		}
	}
}
