package command

import (
	"encoding/json"
	"regexp"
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
		{"growing", api.RunSummary{Name: "nightly", Command: "gzip {}", Growing: true, Count: 10, Done: 3, Queued: 7, StartedAt: ago(time.Hour)},
			"nightly running - - 1h 3/10+ done"},
		{"waiting", api.RunSummary{Command: "x", Count: 2, Queued: 2, Waits: "there are no workers", QueuedAt: ago(3 * time.Hour)},
			"x queued - 3h - 0/2 done; there are no workers"},
		{"ended", api.RunSummary{Command: "x", Count: 3, Done: 1, Lost: 1, Cancelled: 1, QueuedAt: ago(72 * time.Hour), StartedAt: ago(2 * time.Minute), FinishedAt: ago(time.Minute)},
			"x failed - 3d 1m 1/3 done, 1 lost, 1 cancelled"},
	} {
		table := taskTable{now: now}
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
		{Name: "name", Command: "other", State: tasks.StateFailed, Reason: tasks.NotFound, Error: "x: no such program"},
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

func TestTasksTableColumns(t *testing.T) {
	_, addr := newAgent(t, script)
	newConsole("").want(t, []string{"map", "-q", "-addr", addr, "-name", "letters", "{}", "4", ":::", "x", "exit", "x", "exit", "exit"}, 3, "", "")
	newConsole("").want(t, []string{"submit", "-addr", addr, "-name", "greeting", "echo", "hello"}, 0, "hello", "")

	run := func(args ...string) string {
		t.Helper()
		c := newConsole("")
		if status := Run(&c.Env, append([]string{args[0], "-addr", addr}, args[1:]...)); status != 0 {
			t.Fatalf("%v = %d: %s", args, status, c.err.String())
		}
		return c.out.String()
	}
	list := run("tasks")
	match := regexp.MustCompile(`(?m)^(\w{26})  letters +failed .* 2/5 done, 3 failed$`).FindStringSubmatch(list)
	if match == nil || !regexp.MustCompile(`(?m)^\w{26}  greeting +done `).MatchString(list) {
		t.Fatalf("tasks prints\n%s", list)
	}
	status := run("status", match[1])
	for _, want := range []string{"Name:      letters", "Command:   {} 4", "2/5 done, 3 failed", "3 failed: exit 4, on ", `, "exit"; `, "INPUT"} {
		if !strings.Contains(status, want) {
			t.Errorf("status of the run lacks %q:\n%s", want, status)
		}
	}
	var tasks []api.TaskStatus
	if err := json.Unmarshal([]byte(run("tasks", "-json", "-state", "failed")), &tasks); err != nil || len(tasks) != 3 {
		t.Fatalf("%d tasks failed, %v", len(tasks), err)
	}
	if k := tasks[1]; k.Name != "letters" || k.Command != "exit 4" || k.Input != "exit" {
		t.Errorf("a task of map is %+v", k)
	}
	if one := run("status", tasks[1].ID.Short()); !strings.Contains(one, "Input:       exit\n") || !strings.Contains(one, "Command:     exit 4\n") {
		t.Errorf("status of a task of map:\n%s", one)
	}
	newConsole("").want(t, []string{"submit", "-addr", addr, "-name", "a\nb", "echo"}, 125, "",
		"scagent submit: bad options: name is \"a\\nb\"; want one line of at most 200 bytes, without spaces at its ends or two in a row (see: scagent submit -h)\n")
}

// The last line on standard error usually says why a program failed.
func TestTasksAndStatusShowLastLineOfFailedProgram(t *testing.T) {
	_, addr := newAgent(t, script)
	newConsole("").want(t, []string{"tasks", "-addr", addr, "-state", "failed,lost"}, 0, "ID  COMMAND  STATE  WORKER  AGE  TOOK  DETAILS\n",
		"scagent: agent \"m\" has no tasks that are failed or lost\n")
	c := newConsole("")
	if status := Run(&c.Env, []string{"submit", "-addr", addr, "-q", "fail", "no such table"}); status != 3 {
		t.Fatal(status, c.err.String())
	}
	for _, args := range [][]string{{"tasks", "-addr", addr}, {"tasks", "-addr", addr, "-state", "failed"}} {
		c = newConsole("")
		if Run(&c.Env, args); !strings.Contains(c.out.String(), "exit 3: no such table\n") {
			t.Errorf("%v prints\n%s", args, c.out.String())
		}
	}
	id := strings.Fields(strings.Split(c.out.String(), "\n")[1])[0]
	c = newConsole("")
	if Run(&c.Env, []string{"status", "-addr", addr, id}); !strings.Contains(c.out.String(), "Ended with:  exit 3\nLast line:   no such table\n") {
		t.Errorf("status prints\n%s", c.out.String())
	}
}

func TestStatusListsAttempts(t *testing.T) {
	_, addr := newAgent(t, script)
	c := newConsole("")
	if status := Run(&c.Env, []string{"submit", "-addr", addr, "-retry", "1", "-retry-wait", "0s", "-json", "flaky", "x"}); status != 0 {
		t.Fatal(c.err.String())
	}
	var k api.TaskStatus
	if err := json.Unmarshal([]byte(c.out.String()), &k); err != nil || len(k.Attempts) != 2 || k.Attempts[0].ExitCode != 3 || k.Attempts[1].ExitCode != 0 {
		t.Fatalf("%v: %s", err, c.out.String())
	}
	c = newConsole("")
	Run(&c.Env, []string{"status", "-addr", addr, k.ID.String()})
	if !regexp.MustCompile(`(?m)^ATTEMPT .*\n1 +w\d .* exit 3\n2 +w\d .* exit 0$`).MatchString(c.out.String()) {
		t.Errorf("status prints\n%s", c.out.String())
	}
}
