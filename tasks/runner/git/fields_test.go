package git

import (
	"testing"

	"github.com/scagent/scagent/test/harness/taskfields"
)

func TestTasksOfClonesHaveTheirFields(t *testing.T) {
	taskfields.Check(t, taskfields.AroundClone, withoutFiles(taskfields.Full()))
	taskfields.Check(t, taskfields.CachedClone, cloningTask(taskfields.Full()))
}
