package follow

import (
	"fmt"

	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
)

// NoteChanges says on a terminal what has come back, if the job has a project.
func NoteChanges(e *cmdutil.Env, w *delivery.ResultWriter) {
	if w.Project.Tasks > 0 && e.ErrTerminal {
		e.Inform("%s", DescribeChanges(w))
	}
}

// DescribeChanges says what a writer has done to a project.
func DescribeChanges(w *delivery.ResultWriter) string {
	text := fmt.Sprintf("came back: %d new or changed %s", w.Moved, tasks.Plural(w.Moved, "file", "files"))
	if n := w.Project.Removed; n > 0 {
		text += fmt.Sprintf(", %d removed", n)
	}
	if n := w.Project.Earlier; n > 0 {
		text += fmt.Sprintf("; the changes of %d %s had arrived before", n, tasks.Plural(n, "task", "tasks"))
	}
	return text
}
