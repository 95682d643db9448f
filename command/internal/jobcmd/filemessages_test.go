package jobcmd

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

func TestListSaysThatFilesWaitForRoom(t *testing.T) {
	const waits = phrase.FilesWaitText + "n1"
	var list TaskTable
	list.Task(&api.TaskStatus{State: tasks.StateRunning, TimeoutSeconds: 60, Waits: waits})
	list.run(&api.RunSummary{Several: true, Count: 2, Running: 2, Waits: waits, Wait: &tasks.Wait{Code: tasks.WaitFiles}})

	if got := list.String(); strings.Count(got, waits) != 2 {
		t.Errorf("the list is %q, want %q in both rows", got, waits)
	}
}
