package opaque

import (
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// A group is a task whose arguments are the argument lists of several short calls. Its value is a list with the values of
// the first calls, and the caller sends the others again. If a later call fails, a Failure ends the list.
//
// An older worker passes all lists to the function, which then makes only the first call.

const groupKey = "scagent-group"

// Failure is the last element in the value of a group.
type Failure struct {
	Reason  string `json:"reason"`
	Message string `json:"message"`
}

// MarkGroup follows Ask.
func MarkGroup(t *tasks.Task) { t.Metadata[groupKey] = "1" }

// IsGroup reports whether t is a group.
func IsGroup(t *tasks.Task) bool { return t.Metadata[groupKey] != "" && len(t.Args) > 0 }

// TaskOfCall is tasks.ParseID for a value of SCAGENT_TASK_ID. For the later calls of a group, _worker.py appends "-1",
// "-2" and so on to the id of their task.
func TaskOfCall(id string) (tasks.ID, error) {
	task, position, _ := strings.Cut(id, "-")
	if _, err := strconv.ParseUint(position, 10, 32); err != nil {
		return tasks.ParseID(id)
	}
	return tasks.ParseID(task)
}
