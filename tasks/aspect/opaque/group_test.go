package opaque

import (
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestOnlyAPositionMayFollowTheIDOfATask(t *testing.T) {
	task := tasks.ID{1, 2, 3}
	for suffix, want := range map[string]tasks.ID{"": task, "-1": task, "-255": task, "-": {}, "-x": {}, "-1-2": {}} {
		id := task.String() + suffix
		if got, err := TaskOfCall(id); got != want || (err != nil) != want.IsZero() {
			t.Errorf("TaskOfCall(%q) = %v, %v; want %v", id, got, err, want)
		}
	}
}
