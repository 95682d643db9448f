package delivery

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// dropTimeout bounds a receipt.
const dropTimeout = 2 * time.Second

// failedNote tells where the result of a failed task is.
func failedNote(file string) string {
	return "its result, which may be incomplete, is in " + file
}

// WriteResults writes the files of a task with write, and sends the agent a receipt when all are complete.
// Without that, the agent keeps them as long as the task. The notes say which
// files did not come back. They leave out what the notice of the task says, which the caller prints.
func WriteResults(ctx context.Context, c *client.Client, t *api.TaskStatus, write func() ([]string, error)) ([]string, error) {
	stored := slices.ContainsFunc(t.Outputs, func(f api.OutputStatus) bool { return f.Blob != "" })
	notes, err := write()
	if err == nil && stored && len(t.Temp) == 0 { // a later job that takes files of -out-temp needs the others too
		ctx, cancel := context.WithTimeout(ctx, dropTimeout)
		defer cancel()
		c.SendReceipt(ctx, t.ID, schema.Receipt{}, true)
	}

	notes = slices.DeleteFunc(notes, func(note string) bool { return strings.Contains(t.Notice, note) })
	return NotesBeyondError(t, notes), err
}

// NotesBeyondError returns the notes on the files of a task that its error does not imply, ready to be printed.
func NotesBeyondError(t *api.TaskStatus, notes []string) (said []string) {
	for _, n := range notes {
		if t.State == tasks.StateDone || !errorImplies(t, n) {
			said = append(said, printable.Text(n))
		}
	}
	return said
}

// errorImplies reports whether the error of a failed task contains a note, or is its cause. A missing file
// of -out-always is always mentioned, because the file of an earlier run may be in its place.
func errorImplies(t *api.TaskStatus, note string) bool {
	if strings.Contains(t.Error, note) {
		return true
	}

	namesPattern := func(pattern string) bool { return strings.Contains(note, strconv.Quote(pattern)) }
	if t.Origin != nil && slices.ContainsFunc(t.Origin.OutputsAlways, namesPattern) {
		return false
	}
	return IsAboutMissingOutput(note)
}

// IsAboutMissingOutput reports whether a note says that a pattern has matched no file.
func IsAboutMissingOutput(note string) bool { return strings.HasSuffix(note, " was not made") }
