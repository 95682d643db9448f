package life

import (
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

func TestTaskWithAnUnreadFileGoesToAnotherWorker(t *testing.T) {
	o := &tasks.Outcome{Code: tasks.Lost, Fault: tasks.FaultWorker, Cause: &tasks.Cause{Code: tasks.CauseUnreadFile}}
	options := tasks.DefaultOptions()

	v := AfterOutcome(o, Facts{Options: &options, HasAttemptsLeft: true, HasOtherWorker: true})
	if v.Next != Queue || v.Avoid != schedule.Unable {
		t.Errorf("the verdict is %+v, want the queue without this worker", v)
	}
}
