package filetree

import (
	"slices"

	"github.com/scagent/scagent/tasks"
)

// FailedSuffix is appended to the names of output files from a task that did not succeed. They may
// be incomplete, and must not replace good files.
const FailedSuffix = ".failed"

// ArrivalName returns the name under which a task's output file is saved when it is downloaded.
// name is its path in the work directory. state and origin come from the task's result, and origin
// may be nil.
//
// A file keeps its name if the task succeeded, or if a pattern in origin.OutputsAlways matches it.
// Other files get FailedSuffix. If a pattern in origin.Outputs selected a directory above the file,
// that directory gets the suffix instead.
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
