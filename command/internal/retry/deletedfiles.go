package retry

import (
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// maxLooks limits how many names are checked in the search for deleted files. With -in {}:NAME,
// every file of the job below NAME has to be checked for every task.
const maxLooks = 100_000

// absentFiles lists the files of a job that don't exist in the current directory. They were either
// deleted, or uploaded under another name for one input.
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

// beginningWith returns the absent files that are name or lie below it. The result may include a
// few other names with the same prefix.
func (a *absentFiles) beginningWith(name string) []string {
	if name == "." {
		return a.names
	}

	first, _ := slices.BinarySearch(a.names, name)
	end, _ := slices.BinarySearch(a.names, name+string('/'+1))
	return a.names[first:end]
}

// deletedFiles returns the files to remove from a task. again lists what is being uploaded again
// for the task. A file is removed if the task originally got it from one of those directories or
// globs, and it no longer exists there.
func (r *retrier) deletedFiles(absent *absentFiles, again []transfer.InputFile, input *api.RetryInput) (names []string) {
	ofJob, _ := r.filesOfInput(r.syntax.In, input) // on error, assume that the task had no files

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

// sourceOf returns the local path from which the input in would upload a file that has the given
// name in the work directory. It returns "" if the input doesn't cover that name.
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
	if !filetree.Matches(pattern, below) {
		return ""
	}
	return filepath.Join(dir, below)
}
