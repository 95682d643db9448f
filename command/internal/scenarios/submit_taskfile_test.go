//go:build integration

package scenarios

import (
	"context"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

func TestTaskFileBringsBackItsOutputs(t *testing.T) {
	l := cmdtest.NewResultLab(t, func(_ context.Context, a *execution.Attempt, dir string) tasks.Outcome {
		cmdtest.MakeFiles(a, dir)
		return tasks.Outcome{}
	})
	cmdtest.WriteText(t, "job.json", `{"kind":"command","argv":["make","a","log"],"outputs":["a"],"outputs_always":["log"]}`)
	cmdtest.WriteText(t, "none.json", `{"kind":"command","argv":["make"]}`)

	l.RunLine("submit -task job.json", cmdutil.ExitOK)
	l.RunLine("submit -task job.json -out-dir out", cmdutil.ExitOK)
	cmdtest.WantFiles(t, map[string]string{"a": "new", "log": "new", "out/a": "new", "out/log": "new"})

	_, said := l.RunLine("submit -task none.json -out-dir out", cmdutil.ExitOwn)
	cmdtest.WantMessage(t, said, "-out-dir needs -out")
}
