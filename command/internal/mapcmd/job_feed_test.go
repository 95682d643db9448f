package mapcmd

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

func TestFilesOfSilentRunningTasksDoNotHoldUpOthers(t *testing.T) {
	defer func(usual int64) { maxWaitingFiles = usual }(maxWaitingFiles)
	maxWaitingFiles = 1

	for _, flags := range []string{"", "-json", "-json-stream"} {
		t.Run(flags, func(t *testing.T) {
			var both sync.WaitGroup
			both.Add(2)
			awaitOther := func(context.Context, *execution.Attempt, string) tasks.Outcome {
				both.Done()
				both.Wait()
				return tasks.Outcome{}
			}

			l := cmdtest.NewResultLab(t, awaitOther)
			cmdtest.WriteText(t, "a", strings.Repeat("a", 1<<20))
			cmdtest.WriteText(t, "b", strings.Repeat("b", 1<<20))

			if stdout, _ := l.RunLine("map "+flags+" -in {} pack ::: a b", 0); strings.Contains(stdout, `"started"`) {
				t.Errorf("map prints the starts: %s", stdout)
			}
		})
	}
}
