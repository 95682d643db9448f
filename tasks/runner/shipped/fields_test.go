package shipped

import (
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/taskfields"
)

func TestTaskOfCallHasItsFields(t *testing.T) {
	task := taskfields.Full()
	task.Content = nil // it would replace Packed
	task.ArgInBlob = false

	input, err := packRequest(t.Context(), &execution.Attempt{Task: task})
	if err != nil {
		t.Fatal(err)
	}

	var r request
	if err := tasks.Unpack(input, &r); err != nil {
		t.Fatal(err)
	}
	taskfields.Check(t, taskfields.ShippedCall, r.task())
}
