package project

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

// The changes of a failed task aren't applied to the project unless tasks.Task.Always is set, but
// they can be stored with the job.

// KeptChanges is the name of the output that contains a failed task's changes to its project. It is
// a regular file containing a tree that lists all the changes, with the contents of the smallest
// files. The other files are marked as Apart, and stay on the worker (package leftover), unless the
// task returns them as outputs.
//
// The worker also keeps a copy of the tree, in case the master has no space for it. That copy has
// the same name in Outcome.Temp, and its blob identifies the set of files on the worker.
const KeptChanges = ".scagent-changes"

// MaxKeptBytes limits the total size of the changes that a master stores for a job's failed tasks.
const MaxKeptBytes = 64 << 20

// StoringStep is the step that a worker reports when the program of a cancelled task has stopped, and KeptChanges is all
// that the task will return. Masters compare the text.
const StoringStep = "stores the changes of the cancelled task"

// IsKeptChanges reports whether an output is KeptChanges.
func IsKeptChanges(f tasks.OutputFile) bool { return f.Name == KeptChanges }

// HasResults reports whether outputs contains any file other than KeptChanges, which the user
// didn't ask for.
func HasResults(outputs []tasks.OutputFile) bool {
	return slices.ContainsFunc(outputs, func(f tasks.OutputFile) bool { return !IsKeptChanges(f) })
}

// KeepChanges makes t return its changes to the project if it fails, in an output named
// KeptChanges.
func KeepChanges(t *tasks.Task) {
	t.Notes = t.Notes.With(taskmeta.KeepsChanges, "1")
}

// KeepsChanges reports whether KeepChanges was called.
func KeepsChanges(t *tasks.Task) bool {
	return t.Project != nil && t.Notes[taskmeta.KeepsChanges] != ""
}
