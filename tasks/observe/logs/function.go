package logs

import (
	"encoding"
	"fmt"
	"log"
	"log/slog"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// functionPrefix is the prefix of every message that a task function logs.
const functionPrefix = "function: "

// ForFunctions returns the logger that task functions get. Their messages and values are
// arbitrary, so each is quoted if slog.TextHandler would quote it:
//
//	[ERR] function: "no luck" task=7f3a
func ForFunctions(l *log.Logger) *slog.Logger {
	return slog.New(&handler{sink: sinkOf(l), message: functionMessage, field: functionField})
}

func functionMessage(text string) string { return functionPrefix + quoteIfNeeded(text) }

// functionField formats a value that a function logs.
func functionField(key string, v slog.Value) Field {
	key = quoteIfNeeded(key)

	var value string
	switch v := v.Any().(type) {
	case []byte:
		return quotedField(key, v)
	case time.Time:
		value = v.Format("2006-01-02T15:04:05.000Z07:00")
	case encoding.TextMarshaler:
		value = fmt.Sprint(marshaled{v})
	default:
		value = fmt.Sprintf("%+v", v)
	}
	return Field{Key: key, Value: value, Text: quoteIfNeeded(value)}
}

// marshaled lets package fmt call MarshalText, and recover if that panics on a nil pointer.
type marshaled struct{ encoding.TextMarshaler }

func (m marshaled) String() string {
	text, err := m.MarshalText()
	if err != nil {
		return "!ERROR:" + err.Error()
	}
	return string(text)
}

func quoteIfNeeded(s string) string {
	isSpecial := func(r rune) bool {
		return r == ' ' || r == '=' || r == '"' || r == utf8.RuneError || !unicode.IsPrint(r)
	}
	if s == "" || strings.ContainsFunc(s, isSpecial) {
		return strconv.Quote(s)
	}
	return s
}
