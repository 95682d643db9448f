package follow

import (
	"cmp"
	"time"
)

// defaultColumns is the width of a terminal that does not report one.
const defaultColumns = 80

// longPreparation is how long workers prepare tasks before NotePreparation says so.
const longPreparation = 10 * time.Second

// NotePreparation takes each progress of a preparation if no line of a terminal shows it. It writes one message when a
// preparation has lasted long, so that the command does not seem to hang.
func (s *Streams) NotePreparation(progress string) {
	switch {
	case progress == "":
		s.preparingSince = time.Time{}
	case s.preparingSince.IsZero():
		s.preparingSince = time.Now()
	case !s.preparationNoted && time.Since(s.preparingSince) >= longPreparation:
		s.preparationNoted = true
		s.Status("waiting: %s", progress)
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
