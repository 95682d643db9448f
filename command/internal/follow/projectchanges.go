package follow

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// FinishFiles calls Finish of a receiver, and prints its notes.
func FinishFiles(ctx context.Context, e *cmdutil.Env, r *delivery.Receiver, received *api.RunSummary) error {
	notes, err := r.Finish(ctx, received)
	for _, n := range notes {
		if n.Code == note.KeptChanges { // nothing is lost
			e.NoteOf(printable.Text(n.Text))
		} else {
			e.Warn("%s", printable.Text(n.Text))
		}
	}
	return err
}
