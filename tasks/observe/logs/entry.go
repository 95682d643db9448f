package logs

import (
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"unicode"
)

// Level is the severity of a log message, as it is spelled in the log.
type Level string

// The levels, the least important first.
const (
	Debug Level = "DEBUG"
	Info  Level = "INFO"
	Warn  Level = "WARN"
	Err   Level = "ERR"

	// NoLevel is the level of text from a library, such as package http. No filter drops it.
	NoLevel Level = ""
)

// levelOf rounds a level of package slog down to one that has a name.
func levelOf(l slog.Level) Level {
	switch {
	case l >= slog.LevelError:
		return Err
	case l >= slog.LevelWarn:
		return Warn
	case l >= slog.LevelInfo:
		return Info
	}
	return Debug
}

// Slog converts l to a slog.Level. NoLevel becomes slog.LevelInfo.
func (l Level) Slog() slog.Level {
	switch l {
	case Debug:
		return slog.LevelDebug
	case Warn:
		return slog.LevelWarn
	case Err:
		return slog.LevelError
	}
	return slog.LevelInfo
}

// Entry is one message of the log.
type Entry struct {
	Level   Level
	Message string // such as "membership: joined"
	Fields  []Field
}

// Field is a key-value pair of an Entry.
type Field struct {
	Key   string
	Value string
	Text  string // Value as it is printed in the log, possibly quoted
}

// Text returns the message and the fields, without the level.
func (e Entry) Text() string {
	var b strings.Builder
	b.WriteString(e.Message)

	// Omit the colon before the fields after a question, and after a task function's message.
	endsItself := strings.HasSuffix(e.Message, "?") || strings.HasPrefix(e.Message, functionPrefix)
	if len(e.Fields) > 0 && !endsItself {
		b.WriteByte(':')
	}

	for _, f := range e.Fields {
		b.WriteByte(' ')
		b.WriteString(f.Key)
		b.WriteByte('=')
		b.WriteString(f.Text)
	}
	return b.String()
}

// Quoted returns a field whose value is printed in quotes, as with %q. Use it for text from users
// or other nodes. Errors are quoted automatically.
func Quoted(key string, value any) slog.Attr { return slog.Any(key, quoted{value}) }

type quoted struct{ value any }

// agentField formats a value that a package of the agent logs.
func agentField(key string, v slog.Value) Field {
	switch v := v.Any().(type) {
	case quoted:
		return quotedField(key, v.value)
	case error:
		return quotedField(key, v)
	}

	// A control character could forge a line or disturb a terminal.
	value := v.String()
	if strings.ContainsFunc(value, unicode.IsControl) {
		return quotedField(key, value)
	}
	return Field{Key: key, Value: value, Text: value}
}

func quotedField(key string, v any) Field {
	text := fmt.Sprintf("%q", v)
	value, err := strconv.Unquote(text)
	if err != nil {
		value = text // a list, whose elements are quoted
	}
	return Field{Key: key, Value: value, Text: text}
}
