//go:build integration

package scenarios

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestTasksTableColumns(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.Script)
	cmdtest.NewConsole("").Want(t, []string{"map", "-q", "-addr", addr, "-name", "letters", "{}", "4", ":::", "x", "exit", "x", "exit", "exit"}, 3, "", "")
	cmdtest.NewConsole("").Want(t, []string{"submit", "-addr", addr, "-name", "greeting", "echo", "hello"}, 0, "hello", "")

	run := func(args ...string) string {
		t.Helper()
		c := cmdtest.NewConsole("")
		if status := command.Run(&c.Env, append([]string{args[0], "-addr", addr}, args[1:]...)); status != 0 {
			t.Fatalf("%v = %d: %s", args, status, c.Err.String())
		}
		return c.Out.String()
	}
	list := run("tasks")
	match := regexp.MustCompile(`(?m)^(\w{26})  letters +failed .* 2/5 done, 3 failed$`).FindStringSubmatch(list)
	if match == nil || !regexp.MustCompile(`(?m)^\w{26}  greeting +done `).MatchString(list) {
		t.Fatalf("tasks prints\n%s", list)
	}
	status := run("status", match[1])
	for _, want := range []string{"Name:        letters", "Command:     {} 4", "2/5 done, 3 failed", "3 of 5 tasks failed on ", " with exit status 4 (", ` for "exit")`, "INPUT"} {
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
	cmdtest.NewConsole("").Want(t, []string{"submit", "-addr", addr, "-name", "a\nb", "echo"}, 125, "",
		"scagent: error: invalid -name \"a\\nb\": expected one line of at most 200 bytes, without leading, trailing or double spaces\n"+
			"scagent: hint: for usage, see: scagent submit -h\n")
}

// The last line on standard error usually says why a program failed.
func TestTasksAndStatusShowLastLineOfFailedProgram(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.Script)
	cmdtest.NewConsole("").Want(t, []string{"tasks", "-addr", addr, "-state", "failed,lost"}, 0, "ID  COMMAND  STATE  WORKER  AGE  TOOK  DETAILS\n",
		"scagent: agent \"m\" has no tasks that are failed or lost\n")
	c := cmdtest.NewConsole("")
	if status := command.Run(&c.Env, []string{"submit", "-addr", addr, "-q", "fail", "no such table"}); status != 3 {
		t.Fatal(status, c.Err.String())
	}
	for _, args := range [][]string{{"tasks", "-addr", addr}, {"tasks", "-addr", addr, "-state", "failed"}} {
		c = cmdtest.NewConsole("")
		if command.Run(&c.Env, args); !strings.Contains(c.Out.String(), "exit 3: no such table\n") {
			t.Errorf("%v prints\n%s", args, c.Out.String())
		}
	}
	id := strings.Fields(strings.Split(c.Out.String(), "\n")[1])[0]
	c = cmdtest.NewConsole("")
	if command.Run(&c.Env, []string{"status", "-addr", addr, id}); !strings.Contains(c.Out.String(), "Ended with:  exit 3\nLast line:   no such table\n") {
		t.Errorf("status prints\n%s", c.Out.String())
	}
}

func TestStatusListsAttempts(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.Script)
	c := cmdtest.NewConsole("")
	if status := command.Run(&c.Env, []string{"submit", "-addr", addr, "-retry", "1", "-retry-wait", "0s", "-json", "flaky", "x"}); status != 0 {
		t.Fatal(c.Err.String())
	}
	var k api.TaskStatus
	if err := json.Unmarshal([]byte(c.Out.String()), &k); err != nil || len(k.Attempts) != 2 || k.Attempts[0].ExitCode != 3 || k.Attempts[1].ExitCode != 0 {
		t.Fatalf("%v: %s", err, c.Out.String())
	}
	c = cmdtest.NewConsole("")
	command.Run(&c.Env, []string{"status", "-addr", addr, k.ID.String()})
	if !regexp.MustCompile(`(?m)^ATTEMPT .*\n1 +w\d .* exit 3\n2 +w\d .* exit 0$`).MatchString(c.Out.String()) {
		t.Errorf("status prints\n%s", c.Out.String())
	}
}
