package opaque

import (
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

// taskmeta.Group is the metadata key that marks a group, which is a task that makes several short calls.
// The task's arguments are the argument lists of these calls. Its value lists the values of the
// calls that were made, and the caller resubmits the rest. A failed call ends the list. If it
// isn't the first call and has no value that describes an exception, a Failure takes its place.

// Failure describes a call in a group that failed without a value, for example because its process
// crashed. It is the last element of the group's value.
type Failure struct {
	Reason  string `json:"reason"`
	Message string `json:"message"`
}

// MarkGroup marks t as a group, which is a task that makes several short calls. Call Ask first.
func MarkGroup(t *tasks.Task) { t.Notes[taskmeta.Group] = "1" }

// IsGroup reports whether t was marked with MarkGroup and contains at least one call.
func IsGroup(t *tasks.Task) bool { return t.Notes[taskmeta.Group] != "" && len(t.Args) > 0 }

// TaskOfCall parses a value of SCAGENT_TASK_ID into a task ID. It ignores the suffix "-1", "-2" and
// so on, which _worker.py appends for the later calls of a group.
func TaskOfCall(id string) (tasks.ID, error) {
	task, position, _ := strings.Cut(id, "-")
	if _, err := strconv.ParseUint(position, 10, 32); err != nil {
		return tasks.ParseID(id)
	}
	return tasks.ParseID(task)
}
