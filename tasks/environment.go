package tasks

// Environment shows people the image and the setup of a task. Each field is one line, and may be empty.
type Environment struct {
	Image  string // Image.Name
	Digest string // Image.Digest
	Setup  string // Setup.Line
}

// Environment returns the image and the setup of t, or nil if it has neither.
func (t *Task) Environment() *Environment {
	if t.Setup == nil && t.Image == nil {
		return nil
	}

	e := &Environment{}
	if t.Image != nil {
		e.Image = t.Image.Name
		e.Digest = Line(t.Image.Digest)
	}
	if t.Setup != nil {
		e.Setup = Line(t.Setup.Line)
	}
	return e
}
