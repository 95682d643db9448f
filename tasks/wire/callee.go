package wire

import "github.com/scagent/scagent/tasks"

// calleeField appends the field of a Python or Node task, unless c is nil.
func calleeField(b []byte, c *tasks.Callee) []byte {
	if c == nil {
		return b
	}

	value := appendBytes(nil, c.File)
	value = appendBytes(value, c.Version)
	value = appendTexts(value, c.OwnInputs)
	value = appendTexts(value, c.OwnEnv)
	return appendBytes(append(b, fieldCallee), value)
}

func (d *decoder) callee() *tasks.Callee {
	return &tasks.Callee{File: d.text(), Version: d.text(), OwnInputs: d.texts(), OwnEnv: d.texts()}
}
