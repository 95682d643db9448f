package notice

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

func TestJobIsBlamedOnlyForFilesInItsOwnHome(t *testing.T) {
	for name, want := range map[string]string{
		"~/out.csv":         "the job wrote ~/out.csv on h1",
		"../notes/todo.txt": "../notes/todo.txt changed on h1 while the job ran",
		"/data/out.csv":     "/data/out.csv changed on h1 while the job ran",
	} {
		task := &api.TaskStatus{State: tasks.StateDone, Worker: "h1", Cause: &tasks.Cause{StrayFile: name}}
		if got := Of(task, Context{}); len(got) != 1 || !strings.HasPrefix(got[0].Text, want) {
			t.Errorf("Of = %+v, want %q", got, want)
		}
	}
}
