package mapcmd

import (
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

func TestOnlyCancellationByClientIsNoted(t *testing.T) {
	var m mapper
	m.noteCanceller(&api.TaskStatus{State: tasks.StateCancelled, Cause: &tasks.Cause{Code: tasks.CauseNotStarted}})
	if m.tasksCancelled {
		t.Error("a task that the agent has cancelled counts as cancelled by a client")
	}

	m.noteCanceller(&api.TaskStatus{State: tasks.StateCancelled, CancelledBy: "ann@n1"})
	m.noteCanceller(&api.TaskStatus{State: tasks.StateCancelled})
	if !m.tasksCancelled || m.cancelledBy != "ann@n1" {
		t.Errorf("cancelled = %t by %q, want true by ann@n1", m.tasksCancelled, m.cancelledBy)
	}
}
