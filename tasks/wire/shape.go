package wire

import "github.com/scagent/scagent/tasks"

// Shape is a task's spec with the arguments in Task.Packed left out. Most calls of a function have
// the same shape, so masters and workers only need to validate the first of them.
type Shape struct {
	before, after string // the parts of the spec around fieldPacked
}

// ShapeOf returns the shape of a valid spec.
func ShapeOf(spec []byte) Shape {
	d := decoder{b: spec}
	d.u8() // the version
	for len(d.b) > 0 && d.b[0] < fieldPacked {
		d.u8()
		d.bytes()
	}

	before := spec[:len(spec)-len(d.b)]
	d.packed()
	return Shape{before: string(before), after: string(d.b)}
}

// Match reports whether spec has the shape s, and returns its Task.Packed, which aliases spec.
func (s *Shape) Match(spec []byte) (packed []byte, ok bool) {
	d := decoder{b: spec}
	before := d.next(len(s.before))
	if len(spec) > tasks.MaxSpecBytes || string(before) != s.before {
		return nil, false
	}

	packed = d.packed()
	return packed, !d.bad && string(d.b) == s.after
}

// packed reads fieldPacked if that is the next field.
func (d *decoder) packed() []byte {
	if len(d.b) == 0 || d.b[0] != fieldPacked {
		return nil
	}

	d.u8()
	return d.bytes()
}
