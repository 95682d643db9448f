// Package dependencies finds the files outside a project to which its manifests or a command refer
// by relative paths, such as ../lib. They aren't uploaded, so only a worker that sees the
// submitter's disk can run the task (see package outside).
package dependencies

import (
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outside"
	"github.com/scagent/scagent/tasks/syntax/shell"
)

// finder collects the files of one project.
type finder struct {
	project *tasks.Project
	found   []outside.File
}

// add records a path that is relative to the project's directory dir, if it leaves the project and
// exists. The path may be a pattern.
func (f *finder) add(dir, relative, manifest string) {
	if filepath.IsAbs(relative) || !strings.Contains(relative, "..") {
		return
	}

	file := filepath.Join(f.project.Path, dir, relative)
	if _, isInside := projectdir.NameOf(f.project, file); isInside {
		return
	}

	id, err := outside.Identify(file)
	if err != nil {
		if matches, _ := filepath.Glob(file); len(matches) > 0 {
			file = matches[0]
			id, err = outside.Identify(file)
		}
	}
	if err != nil {
		return
	}

	name, _ := filepath.Rel(f.project.Path, file) // both are absolute
	name = filepath.ToSlash(name)
	if !slices.ContainsFunc(f.found, func(other outside.File) bool { return other.Name == name }) {
		f.found = append(f.found, outside.File{Name: name, Manifest: manifest, Identity: id})
	}
}

// OfCommand returns the files that the arguments or the shell command of t refer to. It ignores
// everything after a change of directory, because paths then mean something else.
func OfCommand(t *tasks.Task) []outside.File {
	hasDots := func(text string) bool { return strings.Contains(text, "..") }
	if !hasDots(t.Shell) && !slices.ContainsFunc(t.Argv, hasDots) {
		return nil
	}

	candidates := shell.Paths(t.Shell)
	for _, word := range t.Argv {
		candidates = append(append(candidates, shell.Path{Name: word}), shell.Paths(word)...)
	}

	f := finder{project: t.Project}
	for _, candidate := range candidates {
		if name := candidate.Name; name == "cd" || name == "pushd" || strings.HasPrefix(name, "-C") {
			break
		}

		for name := range strings.SplitSeq(candidate.Name, ":") { // as in PYTHONPATH=.:../lib
			if len(name) > 2 && name[0] == '-' { // as in -I../include
				name = name[2:]
			}
			if name != ".." { // two dots may be a range, or mean only the parent's path
				f.add(path.Clean(t.Project.Start), name, "")
			}
		}
	}
	return f.found
}
