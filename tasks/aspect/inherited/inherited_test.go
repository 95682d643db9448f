package inherited

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestRemovedValuesLeaveTheirNames(t *testing.T) {
	var task tasks.Task
	Set(&task, Variables{Values: map[string]string{"A": "private"}, Paths: map[string][]string{"A": {"private"}}, Withheld: []string{"B"}})
	original := task

	if !RemoveValues(&task) || RemoveValues(&task) {
		t.Error("RemoveValues must report values the first time, and only then")
	}
	if got := Of(&task); !slices.Equal(got.Withheld, []string{"B", "A"}) || strings.Contains(fmt.Sprint(task.Notes), "private") {
		t.Errorf("the task has %v, want only the names", task.Notes)
	}
	if Of(&original).Values["A"] != "private" {
		t.Error("another copy of the task has changed")
	}
}
