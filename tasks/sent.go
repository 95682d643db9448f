package tasks

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
)

// Sent is set only by scagent. It records when and where the submitter read a task's input files,
// so that the command that downloads the results can recognize files that were edited since.
type Sent struct {
	At      time.Time `json:"at"` // by the submitter's clock, before it read the first input
	Sources []Source  `json:"sources"`
}

// Source is set only by scagent. It is a file or directory that was uploaded with a task; see Sent.
type Source struct {
	Name string `json:"name"` // its path in the work directory, where "." is that directory itself
	Path string `json:"path"` // its absolute path on the submitter's host
}

// SetSent is for scagent's own use. It records in t's metadata when and where its inputs were read.
// Other copies of t are not affected.
func (t *Task) SetSent(s *Sent) {
	text, _ := json.Marshal(s.converted(rawtext.Escape)) // can't fail for strings and a current time

	t.Notes = t.Notes.With(taskmeta.Sent, string(text))
}

// Sent is for scagent's own use. It returns the value that SetSent has recorded, or nil if there is
// no valid one.
func (t *Task) Sent() *Sent {
	text, found := t.Notes[taskmeta.Sent]
	if !found {
		return nil
	}

	s := &Sent{}
	if err := json.Unmarshal([]byte(text), s); err != nil {
		return nil
	}
	return s.converted(rawtext.Unescape)
}

// converted returns a copy of s with convert applied to each name and path. s may be nil.
func (s *Sent) converted(convert func(string) string) *Sent {
	if s == nil {
		return nil
	}

	c := *s
	c.Sources = slices.Clone(s.Sources)
	for i, source := range s.Sources {
		c.Sources[i] = Source{Name: convert(source.Name), Path: convert(source.Path)}
	}
	return &c
}
