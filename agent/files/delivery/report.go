package delivery

import (
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/oldtext"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// noteOfWorker converts a message that the worker embedded in a tree into a Note. about is the tree
// entry that came with the message.
func noteOfWorker(about *filetree.Entry, text string) note.Note {
	if about.Change == filetree.Missing {
		return note.Note{Code: note.Missing, Pattern: about.Name, Text: text}
	}
	if about.Change == filetree.Partial {
		return note.Note{Code: note.Partial, Text: text}
	}
	if pattern, isMissing := oldtext.MissingOutput(text); isMissing {
		return note.Note{Code: note.Missing, Pattern: pattern, Text: text}
	}
	return note.Note{Code: note.LeftOut, Text: text}
}

// NotesBeyondNotice is like NotesBeyondError, but also drops the notes that t.Notice already
// contains. Use it if the notice is printed too.
func NotesBeyondNotice(t *api.TaskStatus, notes []note.Note) []string {
	return NotesBeyondError(t, slices.DeleteFunc(notes, func(n note.Note) bool { return strings.Contains(t.Notice, n.Text) }))
}

// NotesBeyondError returns the texts of the notes about a task's files, ready to print. If the task
// failed, it omits the notes that its error makes redundant.
func NotesBeyondError(t *api.TaskStatus, notes []note.Note) (said []string) {
	for _, n := range notes {
		if t.State == tasks.StateDone || !errorImplies(t, n) {
			said = append(said, printable.Text(n.Text))
		}
	}
	return said
}

// errorImplies reports whether a failed task's error makes a note redundant, because it contains
// the note's text or explains why an output is missing. A missing -out-always file is still
// reported, because a file from an earlier job may be at its path.
func errorImplies(t *api.TaskStatus, n note.Note) bool {
	if strings.Contains(t.Error, n.Text) {
		return true
	}
	return n.Code == note.Missing && !slices.Contains(t.Origin.Unescaped().OutputsAlways, n.Pattern)
}

// writeError wraps an error from writing a result. It makes the text safe to print, because the
// file names in it may come from a worker.
type writeError struct{ error }

func (e writeError) Error() string { return "can't write " + printable.Text(e.error.Error()) }
func (e writeError) Unwrap() error { return e.error }

// failures collects the errors for the files of a task that couldn't be written.
type failures struct {
	errs     []error
	reported map[string]bool // the texts of errs
	unfit    NoRoomError
}

// fail records err for f, and excludes f from the remaining steps.
func (l *failures) fail(f *arrival, err error) {
	if !f.isWanted {
		return
	}
	f.isWanted = false

	if isUnfit := l.unfit.add(f.Name, err); isUnfit || l.reported[err.Error()] { // all files in a directory can fail alike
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
