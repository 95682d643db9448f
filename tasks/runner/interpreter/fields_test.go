package interpreter

import (
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/taskfields"
)

func TestSharedPartHasItsFields(t *testing.T) {
	shared := sharedPart(&tasks.Attempt{Task: taskfields.Full()})
	taskfields.Check(t, taskfields.WarmProcess, shared.Task)
}
