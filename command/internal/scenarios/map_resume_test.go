//go:build integration

package scenarios

import (
	"context"
	"strings"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

// The directories of files are named by the numbers of the inputs.
func TestResumeKeepsEarlierFiles(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		text := []byte(a.Task.Argv[1])
		return tasks.Outcome{Outputs: []tasks.OutputFile{{Name: "r", Mode: 0o644, Content: tasks.Content{Inline: text, Size: int64(len(text))}}}}
	})
	cmdtest.EnterDir(t)
	for _, inputs := range [][]string{{"b", "c"}, {"a", "b", "c"}, {"z", "a", "b", "c", "d"}} {
		cmdtest.NewConsole("").Want(t, append([]string{"map", "-addr", addr, "-joblog", "log", "-resume", "-q", "-out", "r", "x", ":::"}, inputs...), 0, "", "")
	}
	cmdtest.WantFiles(t, map[string]string{"1/r": "b", "2/r": "c", "3/r": "a", "4/r": "z", "5/r": "d"})
}

// The command is corrected twice, and the first run has not come to the end of the list.
func TestResumeFailedKeepsNumbers(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		command, input := a.Task.Argv[0], a.Task.Argv[1]
		if strings.Contains(map[string]string{"v1": "bd", "v2": "d"}[command], input) {
			return tasks.Outcome{Code: tasks.Exit, Exit: 1}
		}
		text := []byte(command + input)
		return tasks.Outcome{Outputs: []tasks.OutputFile{{Name: "r", Mode: 0o644, Content: tasks.Content{Inline: text, Size: int64(len(text))}}}}
	})
	cmdtest.EnterDir(t)
	for i, args := range []string{"v1 ::: a b c", "v2 ::: a b c d e", "v3 ::: a b c d e", "v4 ::: z a b c d e"} {
		status := command.Run(&cmdtest.NewConsole("").Env, append([]string{"map", "-addr", addr, "-joblog", "log", "-resume-failed", "-out", "r"}, strings.Fields(args)...))
		if want := []int{1, 1, 0, 0}[i]; status != want {
			t.Errorf("map %s = %d, want %d", args, status, want)
		}
	}
	cmdtest.WantFiles(t, map[string]string{"1/r": "v1a", "2/r": "v2b", "3/r": "v1c", "4/r": "v3d", "5/r": "v2e", "6/r": "v4z"})
}
