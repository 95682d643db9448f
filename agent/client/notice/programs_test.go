package notice

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/shell"
)

func TestOldBashOfMacGetsItsOwnRemedy(t *testing.T) {
	task := &api.TaskStatus{State: tasks.StateDone, Cause: &tasks.Cause{BashSyntax: shell.MisreadByBash3("echo f{08..10}")}}

	got := Of(task, Context{})
	if len(got) != 1 || !got[0].Code.WarnsOfData() || !strings.Contains(got[0].Text, `"{01..10}"`) || !strings.Contains(got[0].Text, "brew install bash") {
		t.Errorf("Of = %+v, want a warning with the construct and the remedy", got)
	}
}
