//go:build integration

package scenarios

import (
	"context"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

func TestLackOfMemoryIsReported(t *testing.T) {
	t.Parallel()
	const text = phrase.OutOfMemoryText + "its limit is 1GB"
	for name, out := range map[string]tasks.Outcome{
		"the program": {Code: tasks.Signalled, Signal: "SIGKILL", Text: text},
		"its child":   {Code: tasks.Exit, Exit: 137, Text: text},
	} {
		b, addr := cmdtest.NewAgent(t, func(context.Context, *execution.Attempt) tasks.Outcome { return out })
		says := func(command string, args ...string) {
			c := cmdtest.NewConsole("")
			cmdtest.Run(&c.Env, append([]string{command, "-addr", addr}, args...))
			if got := c.Out.String() + c.Err.String(); !strings.Contains(got, text) {
				t.Errorf("%s was killed: %s printed %q, want %q in it", name, command, got, text)
			}
		}
		says("submit", "x")
		says("status", b.Tasks(tasks.ID{}, nil, 1)[0].ID.String())
		says("submit", "-all", "x")
		says("map", "x", ":::", "a")
	}
}
