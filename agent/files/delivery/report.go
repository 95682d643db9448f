package delivery

import (
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
	"github.com/scagent/scagent/tasks/syntax/oldtext"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// noteOfWorker returns a note in a tree. about is the entry that has come with it.
func noteOfWorker(about *tree.Entry, text string) note.Note {
	if about.Change == tree.Missing {
		return note.Note{Code: note.Missing, Pattern: about.Name, Text: text}
	}
	if about.Change == tree.Partial {
		return note.Note{Code: note.Partial, Text: text}
	}
	if pattern, isMissing := oldtext.MissingOutput(text); isMissing {
		return note.Note{Code: note.Missing, Pattern: pattern, Text: text}
	}
	return note.Note{Code: note.LeftOut, Text: text}
}

// NotesBeyondNotice is NotesBeyondError for a caller that also prints the notice of the task.
func NotesBeyondNotice(t *api.TaskStatus, notes []note.Note) []string {
	return NotesBeyondError(t, slices.DeleteFunc(notes, func(n note.Note) bool { return strings.Contains(t.Notice, n.Text) }))
}

// NotesBeyondError returns the notes on the files of a task that its error does not imply, ready to be printed.
func NotesBeyondError(t *api.TaskStatus, notes []note.Note) (said []string) {
	for _, n := range notes {
		if t.State == tasks.StateDone || !errorImplies(t, n) {
			said = append(said, printable.Text(n.Text))
		}
	}
	return said
}

// errorImplies reports whether the error of a failed task contains a note, or is its cause. A missing file
// of -out-always is always mentioned, because the file of an earlier run may be in its place.
func errorImplies(t *api.TaskStatus, n note.Note) bool {
	if strings.Contains(t.Error, n.Text) {
		return true
	}
	return n.Code == note.Missing && !slices.Contains(t.Origin.Unescaped().OutputsAlways, n.Pattern)
}

// writeError is an error whose text may have names from a worker.
type writeError struct{ error }

func (e writeError) Error() string { return "can't write " + printable.Text(e.error.Error()) }
func (e writeError) Unwrap() error { return e.error }

// failures has the files of a task that have not arrived.
type failures struct {
	errs     []error
	reported map[string]bool // the texts of errs
	unfit    NoRoomError
}

// fail leaves a file out.
func (l *failures) fail(f *arrival, err error) {
	if !f.isWanted {
		return
	}
	f.isWanted = false

	if isUnfit := l.unfit.add(f.Name, err); isUnfit || l.reported[err.Error()] { // all files below a directory have its error
		return
	}
	if l.reported == nil {
		l.reported = map[string]bool{}
	}
	l.reported[err.Error()] = true
	l.errs = append(l.errs, writeError{err})
}

// report returns the first error, and notes for the others.
func (l *failures) report() (notes []note.Note, first error) {
	if len(l.unfit.names) > 0 {
		first = &l.unfit
	}

	for _, err := range l.errs {
		if first == nil {
			first = err
		} else {
			notes = append(notes, note.New(note.Unwritten, "%v", err))
		}
	}
	return notes, first
}
