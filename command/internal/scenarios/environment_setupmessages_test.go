//go:build integration

package scenarios

import (
	"context"
	"strings"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

func TestReplacedFileOfSetupIsNamedOnceInRun(t *testing.T) {
	t.Parallel()
	const replaced, hint = phrase.ReplacedText + "out, which the setup made", "hint: leave it out with -exclude"
	const warning = replaced + "; " + hint
	_, addr := cmdtest.NewAgent(t, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		if a.Task.Argv[0] == "fail" {
			return tasks.Outcome{Code: tasks.Exit, Exit: 1, Text: "exit status 1; " + warning}
		}
		return tasks.Outcome{Text: warning}
	})

	l := &cmdtest.ResultLab{T: t, Addr: addr}
	for line, status := range map[string]int{"map run ::: 1 2 3": 0, "map fail ::: 1 2 3": 3, "submit -all run": 0, "submit fail": 1} {
		_, said := l.RunLine(line, status)
		if strings.Count(said, phrase.ReplacedText) != 1 || !strings.Contains(said, "scagent: warning: "+replaced+"\nscagent: "+hint+"\n") {
			t.Errorf("%s says %q, want the warning once", line, said)
		}
	}
}

func TestLogsShowOutputOfFailedSetupOnce(t *testing.T) {
	l := newSetupLab(t)
	c := cmdtest.NewConsole("")
	command.Run(&c.Env, []string{"map", "-addr", l.Addr, "-detach", "-setup", "read lock", "run", ":::", "1", "2", "3", "4", "5"})
	id := strings.TrimSpace(c.Out.String())
	l.RunLine("wait "+id, cmdutil.ExitOwn)

	if _, said := l.RunLine("logs "+id, 0); strings.Count(said, "output of the setup") != 1 {
		t.Errorf("logs says %q, want the output of the setup once", said)
	}
}

func TestBarCountsCancelledTasksApart(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, func(context.Context, *execution.Attempt) tasks.Outcome {
		return tasks.Outcome{Code: tasks.Cancelled}
	})

	l := &cmdtest.ResultLab{T: t, Addr: addr}
	if _, said := l.RunLine("map -bar run ::: 1 2 3", cmdutil.ExitCancelled); !strings.Contains(said, "3/3, 3 cancelled") {
		t.Errorf("map says %q, want a bar with 3 cancelled tasks", said)
	}
}
