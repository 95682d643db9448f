package follow

import (
	"cmp"
	"time"
)

// defaultColumns is the width of a terminal that does not report one.
const defaultColumns = 80

// longPreparation is how long workers may spend preparing tasks before NotePreparation tells the
// user.
const longPreparation = 10 * time.Second

// NotePreparation tracks the progress of workers that are preparing tasks, for use when no terminal
// line displays it. If a preparation takes long, it prints one message so that the command doesn't
// seem to hang. An empty progress means that the preparation is over.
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

// WithinLine truncates text to fit on one line of a terminal, because a line that wraps can't be
// erased.
func WithinLine(text string, columns int) string {
	room := max(1, cmp.Or(columns, defaultColumns)-1)
	if runes := []rune(text); len(runes) > room {
		return string(runes[:room-1]) + "…"
	}
	return text
}
