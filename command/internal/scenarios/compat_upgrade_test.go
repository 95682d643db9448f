//go:build integration

package scenarios

import (
	"context"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
)

func TestMisplacedFieldInTaskFileIsNotBlamedOnAgent(t *testing.T) {
	l := cmdtest.NewResultLab(t, nil)
	cmdtest.WriteText(t, "task.json", `{"kind":"command","argv":["true"],"need":{}}`)

	_, said := l.RunLine("submit -task task.json", cmdutil.ExitOwn)

	cmdtest.WantMessage(t, said, `-task: task.json: unknown field "need"`)
	if strings.Contains(said, "upgrade") {
		t.Errorf("submit says %q, want no hint to upgrade", said)
	}
}

func TestAgentBeforeLastReleaseIsRefused(t *testing.T) {
	l := cmdtest.NewResultLab(t, func(context.Context, *tasks.Attempt, string) tasks.Outcome { return tasks.Outcome{} })

	for _, line := range []string{"submit true", "map true ::: a"} {
		l.Self.Release = 10
		_, said := l.RunLine(line, cmdutil.ExitOwn)
		cmdtest.WantMessage(t, said, "only with release 11 or later\nscagent: hint: upgrade it, and restart its agent")

		l.Self.Release = 11
		l.RunLine(line, cmdutil.ExitOK)
	}
}
