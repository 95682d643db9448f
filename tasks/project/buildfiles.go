package project

import (
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

// MaxBuildDepth is how many directory levels below the top of a project are searched for build
// files. It is enough for out/build/debug.
const MaxBuildDepth = 3

// IsBuildFile reports whether a base name belongs to a file in which a tool records the project's
// path and later follows it. Other files often contain the path without any harm, such as logs and
// objects with debug information.
func IsBuildFile(name string) bool {
	switch name {
	case "CMakeCache.txt", "build.ninja", "config.status", "Makefile": // CMake, Meson, Autoconf and other generators
		return true
	case "pyvenv.cfg", "activate": // a virtualenv
		return true
	}
	return strings.HasPrefix(name, "__editable__") // pip install -e
}

// SetPathStoredIn records in a task that a build file contains the project's path on the submitter's host.
func SetPathStoredIn(t *tasks.Task, file string) {
	t.Notes = t.Notes.With(taskmeta.PathStoredIn, tasks.Shorten(tasks.Line(file), 200))
}

// PathStoredIn returns the file that SetPathStoredIn has recorded, or "".
func PathStoredIn(t *tasks.Task) string { return t.Notes[taskmeta.PathStoredIn] }

// UsesPath reports whether a task is likely to go wrong if its project is copied to a different
// path, because its command or a build file contains the original path. This is weaker than
// NeedsPath: a worker that can't mount the project at that path may still run the task.
func UsesPath(t *tasks.Task) bool { return PathStoredIn(t) != "" || NeedsPath(t) }
