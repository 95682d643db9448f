package jobcmd

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

func TestRunsTableShowsTotals(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 0, 0, time.UTC)
	ago := func(d time.Duration) *api.Time { return &api.Time{Time: now.Add(-d)} }
	for _, c := range []struct {
		name string
		run  api.RunSummary
		want string // without its id
	}{
		{"running", api.RunSummary{Command: "gzip {}", Count: 5000, Done: 3712, Failed: 4, Running: 8, Queued: 1276, QueuedAt: ago(6 * time.Minute), StartedAt: ago(6 * time.Minute)},
			"gzip {} running - 6m 6m 3712/5000 done, 4 failed, 8 running, 2m4s left"},
		{"cancelled tasks say nothing about the time left", api.RunSummary{Command: "gzip {}", Count: 100, Done: 10, Cancelled: 70, Queued: 19, Running: 1,
			QueuedAt: ago(time.Minute), StartedAt: ago(time.Minute)},
			"gzip {} running - 1m 1m 10/100 done, 70 cancelled, 1 running, 2m left"},
		{"released", api.RunSummary{Command: "x", Count: 100, Done: 10, Queued: 90, StartedAt: ago(time.Hour), HeldSeconds: 59 * 60},
			"x running - - 1h 10/100 done, 9m left"},
		{"held before a restart", api.RunSummary{Command: "x", Count: 100, Done: 10, Queued: 90, StartedAt: ago(time.Hour), HeldSeconds: -1},
			"x running - - 1h 10/100 done"},
		{"retried", api.RunSummary{Command: "x", Count: 100, Done: 10, Queued: 90, StartedAt: ago(time.Hour), Retries: &[]tasks.ID{{}}},
			"x running - - 1h 10/100 done, 1 retry"},
		{"growing", api.RunSummary{Name: "nightly", Command: "gzip {}", Growing: true, Count: 10, Done: 3, Queued: 7, StartedAt: ago(time.Hour)},
			"nightly running - - 1h 3/10+ done"},
		{"waiting", api.RunSummary{Command: "x", Count: 2, Queued: 2, Waits: "there are no workers", QueuedAt: ago(3 * time.Hour)},
			"x queued - 3h - 0/2 done; there are no workers"},
		{"ended", api.RunSummary{Command: "x", Count: 3, Done: 1, Lost: 1, Cancelled: 1, QueuedAt: ago(72 * time.Hour), StartedAt: ago(2 * time.Minute), FinishedAt: ago(time.Minute)},
			"x failed - 3d 1m 1/3 done, 1 lost, 1 cancelled"},
	} {
		table := TaskTable{Now: now}
		table.run(&c.run)
		lines := strings.Split(table.String(), "\n")
		if got := strings.Join(strings.Fields(lines[1])[1:], " "); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestTablesFitTerminal(t *testing.T) {
	long := strings.Repeat("word ", 40)
	text := tableOf(time.Now(), 100, []api.TaskStatus{
		{Command: "start " + long, State: tasks.StateQueued, Waits: long},
		{Command: "short", Input: "input " + long, State: tasks.StateRunning, Worker: "n1"},
		{Name: "name", Command: "other", State: tasks.StateFailed, Reason: tasks.NotFound, Cause: &tasks.Cause{Code: tasks.CauseNoProgram, Program: "x"}},
	}...)
	for line := range strings.Lines(text) {
		if n := utf8.RuneCountInString(strings.TrimSpace(line)); n > 100 {
			t.Errorf("%d columns: %s", n, line)
		}
	}
	for _, want := range []string{"start word", "input word …", "short ", "name ", "running", `"x" not found`, "INPUT"} {
		if !strings.Contains(text, want) {
			t.Errorf("the table lacks %q:\n%s", want, text)
		}
	}
	if strings.Contains(text, "other") || strings.Contains(tableOf(time.Now(), 0, api.TaskStatus{Command: "x"}), "INPUT") {
		t.Errorf("the table has the command of a task with a name, or a column without inputs:\n%s", text)
	}
}

func TestConditionOmitsAttempt(t *testing.T) {
	moved := api.TaskStatus{State: tasks.StateRunning, Attempt: 4}
	if got := Condition(&moved); got != "" {
		t.Errorf("Condition = %q, want nothing for a task that runs", got)
	}
}
