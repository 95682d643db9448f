package tree

import (
	"slices"

	"github.com/scagent/scagent/tasks"
)

// FailedSuffix is the ending of the files of a task that did not succeed. They may be incomplete, and
// must not replace good ones.
const FailedSuffix = ".failed"

// ArrivalName returns the name under which a file of a task arrives. name is its path in the work directory.
// state and origin are those of the task's result; origin may be nil.
//
// A file keeps its name if the task is done, or if a pattern of OutputsAlways matches it. Other files get
// FailedSuffix. If a pattern of Outputs has selected a directory above the file, that directory gets the suffix.
func ArrivalName(name string, state tasks.State, origin *tasks.Origin) string {
	if origin == nil {
		origin = &tasks.Origin{}
	}

	always := slices.ContainsFunc(origin.OutputsAlways, func(pattern string) bool { return Matches(pattern, name) })
	if state == tasks.StateDone || always {
		return name
	}

	n := Matched(origin.Outputs, name)
	return name[:n] + FailedSuffix + name[n:]
}
