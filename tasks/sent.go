package tasks

import (
	"slices"
	"time"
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
