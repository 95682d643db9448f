package retry

import (
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks/store/tree"
)

// maxLooks limits the search for deleted files. With -in {}:NAME, each task may have any file of the job below NAME.
const maxLooks = 100_000

// absentFiles are the files of a job that this directory lacks. They were deleted, or an input has sent them under another name.
type absentFiles struct {
	names []string // sorted
	looks int
}

func findAbsentFiles(sent []api.SentFile) *absentFiles {
	a := &absentFiles{}
	for _, f := range sent {
		if filepath.ToSlash(relativePath(f.Path)) == f.Name && !jobflags.Exists(f.Path) {
			a.names = append(a.names, f.Name)
		}
	}

	slices.Sort(a.names)
	return a
}

// beginningWith returns the names that may be a name of the work directory, or below it.
func (a *absentFiles) beginningWith(name string) []string {
	if name == "." {
		return a.names
	}

	first, _ := slices.BinarySearch(a.names, name)
	end, _ := slices.BinarySearch(a.names, name+string('/'+1))
	return a.names[first:end]
}

// deletedFiles returns the names that a task has got from directories and patterns which it now gets again, and which no
// longer have them.
func (r *retrier) deletedFiles(absent *absentFiles, again []transfer.InputFile, input *api.RetryInput) (names []string) {
	ofJob, _ := r.filesOfInput(r.syntax.In, input) // after an error, the task has none

	for _, in := range again {
		if !slices.Contains(ofJob, in) {
			continue
		}

		for _, name := range absent.beginningWith(path.Clean(in.Name)) {
			if absent.looks++; absent.looks > maxLooks {
				return names
			}

			sends := func(other transfer.InputFile) bool { return jobflags.Exists(sourceOf(other, name)) }
			if sourceOf(in, name) == "" {
				continue
			}
			r.renewed[name] = true
			if !slices.ContainsFunc(ofJob, sends) {
				names = append(names, name)
			}
		}
	}
	return names
}

// sourceOf returns the path from which in would send a name of the work directory, or "".
func sourceOf(in transfer.InputFile, name string) string {
	top := path.Clean(in.Name)
	if name == top { // for a pattern, that was its only match
		return in.Path
	}

	below, isBelow := strings.CutPrefix(name, top+"/")
	if !isBelow && top != "." {
		return ""
	}
	if in.Pattern == "" {
		return filepath.Join(in.Path, below)
	}

	dir, pattern := transfer.SplitPattern(in.Pattern)
	if !tree.Matches(pattern, below) {
		return ""
	}
	return filepath.Join(dir, below)
}
