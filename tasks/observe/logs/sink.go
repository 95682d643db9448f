package logs

import (
	"context"
	"io"
	"log"
	"log/slog"
	"strings"

	"github.com/hashicorp/logutils"
)

// Sink is a destination of the log. Its methods are called concurrently.
type Sink interface {
	// Enabled reports whether entries of a level are wanted. Other entries are not formatted.
	Enabled(Level) bool
	Write(Entry) error
}

// New wraps s in a log.Logger, from which [From] can recover it. Text that a library prints to the
// logger reaches the sink as a message with NoLevel.
func New(s Sink) *log.Logger { return log.New(carrier{s}, "", 0) }

// carrier is the io.Writer behind a logger that New returns. It holds the logger's sink.
type carrier struct{ sink Sink }

func (c carrier) Write(text []byte) (int, error) {
	if err := c.sink.Write(Entry{Level: NoLevel, Message: strings.TrimSuffix(string(text), "\n")}); err != nil {
		return 0, err
	}
	return len(text), nil
}

func sinkOf(l *log.Logger) Sink {
	if l == nil {
		return Records(slog.New(slog.DiscardHandler))
	}

	if c, ok := l.Writer().(carrier); ok {
		return c.sink
	}
	return lines{l}
}

// tags maps each level to its line prefix, on which package logutils filters.
var tags = map[Level][]byte{Debug: []byte("[DEBUG] "), Info: []byte("[INFO] "), Warn: []byte("[WARN] "), Err: []byte("[ERR] ")}

// Passes reports whether a filter lets lines of this level pass.
func (l Level) Passes(filter *logutils.LevelFilter) bool { return filter.Check(tags[l]) }

// lines is the sink that writes to a log.Logger.
type lines struct{ to *log.Logger }

func (s lines) Enabled(l Level) bool {
	w := s.to.Writer()
	if filter, ok := w.(*logutils.LevelFilter); ok {
		return l.Passes(filter)
	}
	return w != io.Discard
}

// callerDepth lets log.Lshortfile skip Write, Handle and two methods of slog.Logger.
const callerDepth = 5

func (s lines) Write(e Entry) error { return s.to.Output(callerDepth, string(tags[e.Level])+e.Text()) }

// Records returns a Sink that forwards entries to a program's own slog.Logger. All field values are
// passed as strings.
func Records(to *slog.Logger) Sink { return records{to} }

type records struct{ to *slog.Logger }

func (s records) Enabled(l Level) bool { return s.to.Enabled(context.Background(), l.Slog()) }

func (s records) Write(e Entry) error {
	attrs := make([]slog.Attr, len(e.Fields))
	for i, f := range e.Fields {
		attrs[i] = slog.String(f.Key, f.Value)
	}

	s.to.LogAttrs(context.Background(), e.Level.Slog(), e.Message, attrs...)
	return nil
}
