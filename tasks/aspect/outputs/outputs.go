// Package outputs presents a task's three lists of output patterns as one list, in which each
// pattern has a mode.
package outputs

import (
	"slices"

	"github.com/scagent/scagent/tasks"
)

// Mode says what happens to the files that match a pattern.
type Mode uint8

// The modes.
const (
	Plain  Mode = iota // the files are downloaded, and get a suffix if the task fails
	Always             // the files are downloaded, and keep their names even if the task fails
	Temp               // the files stay on the worker, for later jobs

	modeCount
)

// Pattern selects files that a task makes.
type Pattern struct {
	Glob string
	Mode Mode
}

// List is a list of output patterns, whose modes may differ.
type List []Pattern

// fieldsOf returns the field of t for each mode.
func fieldsOf(t *tasks.Task) [modeCount]*[]string {
	return [...]*[]string{Plain: &t.Outputs, Always: &t.OutputsAlways, Temp: &t.OutputsTemp}
}

// Of returns the patterns of t, ordered by mode.
func Of(t *tasks.Task) List {
	var l List
	for mode, field := range fieldsOf(t) {
		for _, glob := range *field {
			l = append(l, Pattern{Glob: glob, Mode: Mode(mode)})
		}
	}
	return l
}

// Add appends the patterns in l to t. It doesn't modify slices that t may share with its copies.
func Add(t *tasks.Task, l List) {
	for mode, field := range fieldsOf(t) {
		*field = append(slices.Clip(*field), l.Globs(Mode(mode))...)
	}
}

// Clear removes all patterns from t.
func Clear(t *tasks.Task) {
	for _, field := range fieldsOf(t) {
		*field = nil
	}
}

// Globs returns the patterns that have one of the modes, or nil.
func (l List) Globs(modes ...Mode) []string {
	var globs []string
	for _, p := range l {
		if slices.Contains(modes, p.Mode) {
			globs = append(globs, p.Glob)
		}
	}
	return globs
}
