package project

import (
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// A failed task changes nothing, unless it has tasks.Task.Always. But its changes can wait with the job.

// KeptChanges is the name of the output that has them. It is a regular file with a tree, in which no content travels apart.
// So releases up to 7 do not take it for results.
const KeptChanges = ".scagent-changes"

// MaxKeptBytes bounds the kept changes of a job.
const MaxKeptBytes = 64 << 20

// StoringStep is the step that a worker reports when the program of a cancelled task has stopped, and KeptChanges is all
// that the task will return. Masters compare the text.
const StoringStep = "stores the changes of the cancelled task"

// IsKeptChanges reports whether an output is KeptChanges.
func IsKeptChanges(f tasks.OutputFile) bool { return f.Name == KeptChanges }

// HasResults reports whether some outputs have more than KeptChanges, for which nobody has asked.
func HasResults(outputs []tasks.OutputFile) bool {
	return slices.ContainsFunc(outputs, func(f tasks.OutputFile) bool { return !IsKeptChanges(f) })
}

const keepsChangesKey = "scagent-keep-changes"

// KeepChanges lets a task return KeptChanges if it fails.
func KeepChanges(t *tasks.Task) {
	metadata := map[string]string{keepsChangesKey: "1"}
	maps.Copy(metadata, t.Metadata)
	t.Metadata = metadata
}

// KeepsChanges reports whether KeepChanges was called.
func KeepsChanges(t *tasks.Task) bool { return t.Project != nil && t.Metadata[keepsChangesKey] != "" }
