//go:build integration

package scenarios

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/release"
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
	l := cmdtest.NewResultLab(t, func(context.Context, *execution.Attempt, string) tasks.Outcome { return tasks.Outcome{} })
	want := fmt.Sprintf("only with release %d or later\nscagent: hint: upgrade it, and restart its agent", release.Oldest)

	for _, line := range []string{"submit true", "map true ::: a"} {
		l.Self.Release = release.Oldest - 1
		_, said := l.RunLine(line, cmdutil.ExitOwn)
		cmdtest.WantMessage(t, said, want)

		l.Self.Release = release.Oldest
		l.RunLine(line, cmdutil.ExitOK)
	}
}
