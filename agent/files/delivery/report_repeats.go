package delivery

import (
	"slices"

	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// maxDecidedNotes limits how many notes from note.Decided a Receiver reports, because every task of
// a large job could produce one.
const maxDecidedNotes = 100

// repeats filters the notes from note.Decided and those about virtualenvs. It drops duplicates, and
// only counts the notes beyond maxDecidedNotes.
type repeats struct {
	said    map[string]bool
	omitted int
}

func (r *repeats) filter(notes []note.Note) []note.Note {
	return slices.DeleteFunc(notes, func(n note.Note) bool {
		mayRepeat := n.IsDecided() || n.Code == note.KeptVirtualenv
		return mayRepeat && !r.admits(n)
	})
}

func (r *repeats) admits(n note.Note) bool {
	switch {
	case r.said[n.Text]:
		return false
	case len(r.said) >= maxDecidedNotes:
		r.omitted++
		return false
	case r.said == nil:
		r.said = map[string]bool{}
	}

	r.said[n.Text] = true
	return true
}

// summary returns a note that says how many notes were omitted, if any, and resets the count.
func (r *repeats) summary() []note.Note {
	n := r.omitted
	r.omitted = 0

	if n == 0 {
		return nil
	}
	return []note.Note{note.New(note.Saved, "%d more %s like those above", n, phrase.Plural(n, "task has a warning", "tasks have warnings"))}
}
