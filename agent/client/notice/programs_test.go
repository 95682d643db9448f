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

func TestOnlyASuccessContinuedWithoutItsProgram(t *testing.T) {
	for _, c := range []struct {
		task api.TaskStatus
		code Code
		want string
	}{
		{api.TaskStatus{State: tasks.StateDone}, RanWithout, "mytool is missing on h2, and the command continued without it"},
		{api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Exit, ExitCode: 127}, NoProgram, "mytool is missing on h2"},
		{api.TaskStatus{State: tasks.StateFailed, Reason: tasks.Exit, ExitCode: 1}, RanWithout, "mytool is missing on h2"},
	} {
		c.task.Worker = "h2"
		c.task.Cause = &tasks.Cause{MissingProgram: "mytool"}

		got := Of(&c.task, Context{})
		if len(got) != 1 || got[0].Code != c.code || got[0].Text != c.want+AdviceOnPrograms() {
			t.Errorf("after exit %d, Of = %+v, want %s with %q", c.task.ExitCode, got, c.code, c.want)
		}
	}
}
