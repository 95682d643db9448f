package uploaded

import (
	"encoding/json"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
)

// SetSent records in t's notes when and where its inputs were read. Other copies of t are not
// affected.
func SetSent(t *tasks.Task, s *tasks.Sent) {
	escaped := tasks.Sent{At: s.At, Sources: slices.Clone(s.Sources)}
	for i, source := range s.Sources {
		escaped.Sources[i] = tasks.Source{Name: rawtext.Escape(source.Name), Path: rawtext.Escape(source.Path)}
	}

	text, _ := json.Marshal(escaped) // can't fail for strings and a current time
	t.Notes = t.Notes.With(taskmeta.Sent, string(text))
}

// Sent returns the value that SetSent has recorded, or nil if there is no valid one.
func Sent(t *tasks.Task) *tasks.Sent {
	text, found := t.Notes[taskmeta.Sent]
	if !found {
		return nil
	}

	escaped := tasks.Origin{Sent: &tasks.Sent{}}
	if err := json.Unmarshal([]byte(text), escaped.Sent); err != nil {
		return nil
	}
	return escaped.Unescaped().Sent
}
