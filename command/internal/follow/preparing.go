package follow

import (
	"cmp"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
)

// defaultColumns is the width of a terminal that does not report one.
const defaultColumns = 80

// longPreparation is how long workers prepare tasks before NotePreparation says so.
const longPreparation = 10 * time.Second

// Preparation returns the progress in a notice about the preparation of tasks, as in "n2 sets up, 40 s". It is empty
// when the preparations have ended. is reports whether the notice is of that kind.
func Preparation(notice string) (progress string, is bool) {
	progress, is = strings.CutPrefix(notice, strings.TrimSpace(tasks.PreparingText))
	return strings.TrimSpace(progress), is
}

// NotePreparation takes each progress from Preparation if no line of a terminal shows it. It writes one message when a
// preparation has lasted long, so that the command does not seem to hang.
func (s *Streams) NotePreparation(progress string) {
	switch {
	case progress == "":
		s.preparingSince = time.Time{}
	case s.preparingSince.IsZero():
		s.preparingSince = time.Now()
	case !s.preparationNoted && time.Since(s.preparingSince) >= longPreparation:
		s.preparationNoted = true
		s.Note("waiting: %s", progress)
	}
}

// WithinLine cuts a text to one line of a terminal, because only that line can be erased.
func WithinLine(text string, columns int) string {
	room := max(1, cmp.Or(columns, defaultColumns)-1)
	if runes := []rune(text); len(runes) > room {
		return string(runes[:room-1]) + "…"
	}
	return text
}
