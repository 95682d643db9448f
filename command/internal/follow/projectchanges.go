package follow

import (
	"context"
	"fmt"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// FinishFiles calls Finish of a receiver, and prints its notes.
func FinishFiles(ctx context.Context, e *cmdutil.Env, r *delivery.Receiver, received *api.RunSummary) error {
	notes, err := r.Finish(ctx, received)
	for _, n := range notes {
		if n.Code == note.KeptChanges { // nothing is lost
			e.InformOf(printable.Text(n.Text))
		} else {
			e.Note("%s", printable.Text(n.Text))
		}
	}
	return err
}

// NoteChanges says on a terminal what has come back, if the job has a project.
func NoteChanges(e *cmdutil.Env, done delivery.Tally) {
	if done.ProjectTasks > 0 && e.ErrTerminal {
		e.Inform("%s", DescribeChanges(done))
	}
}

// DescribeChanges says what a receiver has done to a project.
func DescribeChanges(done delivery.Tally) string {
	text := fmt.Sprintf("came back: %d new or changed %s", done.Written, tasks.Plural(done.Written, "file", "files"))
	if n := done.Removed; n > 0 {
		text += fmt.Sprintf(", %d removed", n)
	}
	if n := done.Earlier; n > 0 {
		text += fmt.Sprintf("; the changes of %d %s had arrived before", n, tasks.Plural(n, "task", "tasks"))
	}
	return text
}
