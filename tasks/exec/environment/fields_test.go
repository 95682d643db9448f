package environment

import (
	"testing"

	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/taskfields"
)

func TestTaskOfSetupHasItsFields(t *testing.T) {
	_, r := split(&execution.Attempt{Task: taskfields.Full()}, Source{})
	taskfields.Check(t, taskfields.Setup, r.attempt.Task)
}
