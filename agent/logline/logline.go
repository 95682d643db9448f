// Package logline parses lines of the agent's log, such as
//
//	[INFO] membership: joined: seed="10.0.0.1" members=3
//
// Lines of other packages may lack some parts. The package is no part of the stable API.
package logline

import (
	"log/slog"
	"strconv"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// A value is quoted as in Go, a list in brackets, or has no spaces.
const field = `([a-z][a-z0-9_]*)=("(?:[^"\\]|\\.)*"|\[[^\]]*\]|[^ ]*)`

var (
	levelPart   = text.MustCompile(`^\[([A-Z]+)\] `)
	packagePart = text.MustCompile(`^([a-z][a-z0-9/_-]*): `)
	eventPart   = text.MustCompile(`(?s)^(.*?)(?:(?:^|[:;,]? )(` + field + `(?: +` + field + `)*) *)?$`)
	fields      = text.MustCompile(`(?s)` + field)
)

// CutLevel returns the level of a line, such as "INFO", and the text after it. The level may be missing.
func CutLevel(line string) (level, text string) {
	if m := levelPart.FindStringSubmatch(line); m != nil {
		return m[1], line[len(m[0]):]
	}
	return "", line
}

// Parse returns the parts of a line without its level. The values of the fields are strings.
func Parse(text string) (pkg, event string, values []slog.Attr) {
	if m := packagePart.FindStringSubmatch(text); m != nil {
		pkg, text = m[1], text[len(m[0]):]
	}
	parts := eventPart.FindStringSubmatch(text)
	for _, f := range fields.FindAllStringSubmatch(parts[2], -1) {
		value := f[2]
		if unquoted, err := strconv.Unquote(value); err == nil {
			value = unquoted
		}
		values = append(values, slog.String(f[1], value))
	}
	return pkg, parts[1], values
}
