package environment

import (
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// label describes an environment to people, such as "pip …, python:3.12".
func (r *recipe) label() string {
	parts := []string{programOf(r.attempt.Task.Shell), r.source.Label}
	if r.image != nil {
		parts = append(parts, r.image.Label)
	}

	parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" })
	return strings.Join(parts, ", ")
}

// programOf returns the program of a shell line. It omits arguments and variables, which may be credentials.
func programOf(line string) string {
	const maxChars = 40

	line = strings.TrimSpace(line)
	if end := strings.IndexAny(line, " \t\r\n=;&|<>$"); end >= 0 {
		line = line[:end] + " …"
	}
	return phrase.Shorten(phrase.Line(line), maxChars)
}
