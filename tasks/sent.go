package tasks

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
)

// Sent says when and from where the submitter has read the inputs of a task. The commands that write
// results use it to recognize a file that was edited since.
type Sent struct {
	At      time.Time `json:"at"` // by the submitter's clock, before it read the first input
	Sources []Source  `json:"sources"`
}

// Source is a file or directory that was sent with a task.
type Source struct {
	Name string `json:"name"` // in the work directory; "." is the work directory itself
	Path string `json:"path"` // on the submitter's host, absolute
}

// sentKey is the key of Task.Metadata that has a Sent in JSON. Agents of older versions reject
// unknown fields of a task, but keep its metadata.
const sentKey = taskmeta.Sent

// SetSent records where the inputs of t come from. It does not change other copies of t.
func (t *Task) SetSent(s *Sent) {
	text, _ := json.Marshal(s.converted(rawtext.Escape)) // it has only texts and a current time

	metadata := map[string]string{}
	maps.Copy(metadata, t.Metadata)
	metadata[sentKey] = string(text)
	t.Metadata = metadata
}

// Sent returns the record of SetSent, or nil if t has no valid one.
func (t *Task) Sent() *Sent {
	text, found := t.Metadata[sentKey]
	if !found {
		return nil
	}

	s := &Sent{}
	if err := json.Unmarshal([]byte(text), s); err != nil {
		return nil
	}
	return s.converted(rawtext.Unescape)
}

// converted is as Origin.converted. s may be nil.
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
