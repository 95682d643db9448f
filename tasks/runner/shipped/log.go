package shipped

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// maxLineBytes bounds the output in one line of the log.
const maxLineBytes = 4 << 10

// lines writes what a process prints to the log of the agent.
type lines struct {
	logger *slog.Logger
	hash   string
	line   []byte // output that is not logged yet
}

func (l *lines) Write(b []byte) (int, error) {
	l.line = append(l.line, b...)

	// Wait for the end of the line, because the Go runtime prints a word at a time.
	if bytes.HasSuffix(b, []byte("\n")) || len(l.line) > maxLineBytes {
		text := fmt.Sprintf("%.*s", maxLineBytes, bytes.TrimSpace(l.line))
		l.logger.Info("worker: output of a shipped program", "program", shortHash(l.hash), logs.Quoted("text", text))
		l.line = nil
	}
	return len(b), nil
}

// shortHash returns the beginning of a program's hash, by which the log names the program.
func shortHash(hash string) string { return hash[:min(len(hash), 12)] }

// records forwards the log records of a shipped function to its attempt's logger. If that logger is
// nil, they are dropped.
type records struct{ to *slog.Logger }

// Write takes one record, as slog.JSONHandler writes it.
func (r records) Write(record []byte) (int, error) {
	var fields map[string]any
	d := json.NewDecoder(bytes.NewReader(record))
	d.UseNumber() // as a float64, 1048576 would be logged as 1.048576e+06
	if err := d.Decode(&fields); err != nil || r.to == nil {
		return len(record), err
	}

	var attrs []any
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		if key != slog.TimeKey && key != slog.LevelKey && key != slog.MessageKey {
			attrs = append(attrs, key, fields[key])
		}
	}

	var level slog.Level
	level.UnmarshalText(fmt.Append(nil, fields[slog.LevelKey])) // on an error, the level stays Info
	r.to.Log(context.Background(), level, phrase.Clean(fmt.Sprint(fields[slog.MessageKey])), attrs...)
	return len(record), nil
}
