//go:build integration

package scenarios

import (
	"context"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

func failsWithFiles(_ context.Context, a *execution.Attempt, dir string) tasks.Outcome {
	cmdtest.MakeFiles(a, dir)
	return tasks.Outcome{Code: tasks.Exit, Exit: 1, Text: "exit status 1"}
}

func TestOutAlwaysKeepsNamesWhenTaskFails(t *testing.T) {
	for _, c := range []struct{ line, report, other string }{
		{"submit -out a.bin -out-always *.xml test a.bin a.xml", "a.xml", "a.bin.failed"},
		{"submit -out * -out-always a.xml -detach test a.bin a.xml", "a.xml", "a.bin.failed"},
		{"submit -all -out a.bin -out-always a.xml test a.bin a.xml", "w2/a.xml", "w2/a.bin.failed"},
		{"map -out a.bin -out-always a.xml test {}.bin {}.xml ::: a", "1/a.xml", "1/a.bin.failed"},
		{"map -out {}.bin -out-always {}.xml test {}.bin {}.xml ::: a", "a.xml", "a.bin.failed"},
		{"map -detach -out {}.bin -out-always r:reports/{}.xml test {}.bin r ::: a", "reports/a.xml", "a.bin.failed"},
	} {
		t.Run(c.line, func(t *testing.T) {
			l := cmdtest.NewResultLab(t, failsWithFiles, c.report)

			said := l.Deliver(c.line, 1+strings.Count(c.line, "-all"))

			cmdtest.WantFiles(t, map[string]string{c.report: "new", c.other: "new"})
			if !strings.Contains(said, "was saved in "+c.other) {
				t.Errorf("the messages are %q, want one about %s", said, c.other)
			}
		})
	}
}

func TestOutAlwaysHoldsThroughRetry(t *testing.T) {
	l := cmdtest.NewResultLab(t, failsWithFiles)
	first, _ := l.RunLine("submit -detach -out-always a.xml -out-dir reports test a.xml", 0)
	l.RunLine("wait "+first, 1)

	again, _ := l.RunLine("retry "+first, 0)
	l.RunLine("wait "+again, 1)
	l.RunLine("fetch "+again, 0)

	cmdtest.WantFiles(t, map[string]string{"reports/a.xml": "new"})
}

func TestMissingFileOfOutAlwaysIsMentioned(t *testing.T) {
	l := cmdtest.NewResultLab(t, failsWithFiles)

	said := l.Deliver("submit -out a.bin -out-always a.xml test", 1)

	if !strings.Contains(said, `"a.xml" was not made`) || strings.Contains(said, "a.bin") {
		t.Errorf("the messages are %q, want one about a.xml only", said)
	}
}

func TestSavedFilesArriveAfterInterrupt(t *testing.T) {
	for _, line := range []string{"submit -out state train state", "map -out {} train {} ::: state"} {
		t.Run(line, func(t *testing.T) {
			c := cmdtest.NewConsole("")
			l := cmdtest.NewResultLab(t, func(ctx context.Context, a *execution.Attempt, dir string) tasks.Outcome {
				c.SignalQueue <- os.Interrupt
				<-ctx.Done()
				cmdtest.MakeFiles(a, dir)
				return tasks.Outcome{Code: tasks.Cancelled}
			})

			if status := command.Run(&c.Env, l.Args(line)); status != cmdutil.ExitCancelled {
				t.Errorf("status %d, want %d", status, cmdutil.ExitCancelled)
			}

			cmdtest.WantFiles(t, map[string]string{"state.failed": "new"})
			if !strings.Contains(c.Err.String(), "was saved in state.failed") {
				t.Errorf("the messages are %q, want one about state.failed", &c.Err)
			}
		})
	}
}

func TestRepeatedSIGTERMLeavesKillToCancel(t *testing.T) {
	c := cmdtest.NewConsole("")
	killed := make(chan struct{})
	l := cmdtest.NewResultLab(t, func(ctx context.Context, a *execution.Attempt, _ string) tasks.Outcome {
		c.SignalQueue <- syscall.SIGTERM
		<-ctx.Done()
		c.SignalQueue <- syscall.SIGTERM
		<-a.Kill
		close(killed)
		return tasks.Outcome{Code: tasks.Cancelled}
	})
	command.Run(&c.Env, l.Args("submit train"))

	_, said := l.RunLine("cancel -kill -all", 0)

	<-killed
	if !strings.Contains(said, "killed 1 task") {
		t.Errorf("cancel -kill says %q, want that it has killed the task", said)
	}
}
