package outcome

import (
	"io"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

func TestSummaryNamesHostsWithoutProgram(t *testing.T) {
	const tool = "tool is missing on n1, n2\nhint: to use only hosts that have it, add -setup 'command -v tool'"
	exited := func(status int, line string) api.TaskStatus {
		return api.TaskStatus{Reason: tasks.Exit, ExitCode: status, LastLine: line}
	}

	for name, c := range map[string]struct {
		task api.TaskStatus
		want string
	}{
		"dash":           {exited(127, "sh: 1: tool: not found"), tool},
		"bash":           {exited(127, "./wrap.sh: line 2: tool: command not found"), tool},
		"env":            {exited(127, "/usr/bin/env: ‘tool’: No such file or directory"), tool},
		"not executable": {exited(126, "sh: 1: tool: Permission denied"), tool},
		"command":        {api.TaskStatus{Reason: tasks.NotFound, Cause: &tasks.Cause{Code: tasks.CauseNoProgram, Program: "tool"}}, tool},
		"interpreter":    {api.TaskStatus{Reason: tasks.NotExecutable, Cause: &tasks.Cause{Code: tasks.CauseNoInterpreter, Program: "tool"}}, tool},
		"shell line":     {api.TaskStatus{Reason: tasks.NotFound, Cause: &tasks.Cause{Code: tasks.CauseNoProgram, Program: "ls | wc"}}, ""},
		"no message":     {exited(127, ""), "a program is missing on n1, n2\nhint: to use only hosts that have it, add -setup 'command -v NAME'"},
		"unsent script":  {exited(127, "sh: 1: ./tool: not found"), ""},
		"CRLF":           {exited(127, `env: ‘sh\r’: No such file or directory`), ""},
		"CRLF, busybox":  {exited(127, phrase.Line("env: can't execute 'sh\r': No such file or directory")), ""},
		"other status":   {exited(1, "cat: tool: No such file or directory"), ""},
	} {
		var s Summary
		for _, host := range []string{"n2", "n1", "n2"} {
			s.AddTask(FailedTask(&c.task), host, CauseOf(&c.task), &c.task)
		}
		if got := strings.Join(s.Lines()[1:], "\n"); got != c.want {
			t.Errorf("%s: the summary ends with %q, want %q", name, got, c.want)
		}
	}
}

func TestSummaryNamesImageWithoutProgram(t *testing.T) {
	cause := &tasks.Cause{Code: tasks.CauseNoProgram, Program: "tool", Image: "app:1"}
	task := api.TaskStatus{Reason: tasks.NotFound, Image: "app:1", Cause: cause}
	var s Summary
	s.AddTask(FailedTask(&task), "n1", CauseOf(&task), &task)

	const want = `"tool" not found in the image app:1` + "\nthe image app:1 doesn't include tool\nhint: use an image that includes it"
	if got := strings.Join(s.Lines(), "\n"); !strings.HasSuffix(got, want) {
		t.Errorf("the summary is %q, want the ending %q", got, want)
	}
}

func TestShellThatMissesAProgramInAnImageNamesEntrypoint(t *testing.T) {
	cause := &tasks.Cause{WithoutEntrypoint: true}
	task := api.TaskStatus{Worker: "n1", Reason: tasks.Exit, ExitCode: 127, LastLine: "sh: 1: ./tool: not found", Cause: cause}

	for name, endings := range map[string]*Endings{"one": {}, "all": {Several: true}, "map": {Several: true, Causes: &Summary{}}} {
		var report strings.Builder
		endings.Add(0, "n1", &task, nil)
		endings.Report(cmdmsg.Printer{Writer: func() io.Writer { return &report }})
		if said := report.String(); strings.Count(said, "-entrypoint") != 1 {
			t.Errorf("%s: the report is %q, want -entrypoint once", name, said)
		}
	}
}
