package tasks

import "github.com/scagent/scagent/tasks/syntax/phrase"

// Environment summarizes a task's image and setup for display. Each field is a single line, and may
// be empty.
type Environment struct {
	Image  string // from Image.Name
	Digest string // from Image.Digest
	Setup  string // from Setup.Line
}

// Environment returns a summary of t's image and setup, or nil if it has neither.
func (t *Task) Environment() *Environment {
	if t.Setup == nil && t.Image == nil {
		return nil
	}

	e := &Environment{}
	if t.Image != nil {
		e.Image = t.Image.Name
		e.Digest = phrase.Line(t.Image.Digest)
	}
	if t.Setup != nil {
		e.Setup = phrase.Line(t.Setup.Line)
	}
	return e
}
