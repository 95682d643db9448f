package project

import (
	"fmt"
	"path"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// SetPathStoredIn records in a task the file in which the project's path on the submitter's host is
// in use (see package pathuse). file is empty if there is none.
func SetPathStoredIn(t *tasks.Task, file string) {
	t.Notes = t.Notes.WithOrWithout(taskmeta.PathStoredIn, phrase.Shorten(phrase.Line(file), 200))
}

// PathStoredIn returns the file that SetPathStoredIn has recorded, or "".
func PathStoredIn(t *tasks.Task) string { return t.Notes[taskmeta.PathStoredIn] }

// UsesPath reports whether a task is likely to go wrong if its project is copied to a different
// path, because its command or one of its files contains the original path. This is weaker than
// NeedsPath: a worker that can't mount the project at that path may still run the task.
func UsesPath(t *tasks.Task) bool {
	return FilesUsePath(t) || NeedsPath(t)
}

// FilesUsePath is like UsesPath, but ignores the command, which differs among the tasks of a list.
func FilesUsePath(t *tasks.Task) bool {
	return PathStoredIn(t) != "" && t.Notes[taskmeta.BuiltOnWorker] == ""
}

// SetBuiltOnWorker records whether the project's build directory works only on a worker that cannot
// mount. That outweighs the submitter's path in another file.
func SetBuiltOnWorker(t *tasks.Task, is bool) {
	if is {
		t.Notes = t.Notes.With(taskmeta.BuiltOnWorker, "1")
	} else {
		t.Notes = t.Notes.Without(taskmeta.BuiltOnWorker)
	}
}

// AdviceOnStoredPath says how to run a task without the project's path, which is in use in file.
func AdviceOnStoredPath(file string) string {
	switch path.Base(file) {
	case "CMakeCache.txt", "build.ninja", "config.status", "pyvenv.cfg", "activate": // a tool has generated the whole directory
		if dir := strings.TrimSuffix(path.Dir(file), "/bin"); dir != "." { // a virtualenv has bin/activate
			return fmt.Sprintf("add -exclude %s, and create that directory in the same command", tasks.QuoteWord(dir))
		}
		return "delete the file, and let the task create it"
	}

	if top, _, isBelow := strings.Cut(file, "/"); isBelow && strings.HasPrefix(top, ".") { // it belongs to a tool, as .nyc_output does
		return "add -exclude " + tasks.QuoteWord(top)
	}
	return "use a relative path in that file, or add -exclude " + tasks.QuoteWord(file)
}
