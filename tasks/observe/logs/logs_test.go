package logs_test

import (
	"bytes"
	"errors"
	"io"
	"log"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/logutils"

	"github.com/scagent/scagent/tasks/observe/logs"
)

func TestLines(t *testing.T) {
	for _, c := range []struct {
		name    string
		level   slog.Level
		message string
		fields  []any
		want    string
	}{
		{"no fields", slog.LevelError, "agent: down", nil, `[ERR] agent: down`},
		{"plain values", slog.LevelInfo, "wire: up", []any{"n", 2, "took", time.Second, "list", []int{1, 2}}, `[INFO] wire: up: n=2 took=1s list=[1 2]`},
		{"quoted values", slog.LevelDebug, "wire: up", []any{logs.Quoted("name", "a"), logs.Quoted("roles", []string{"b"})}, `[DEBUG] wire: up: name="a" roles=["b"]`},
		{"an error", slog.LevelWarn, "wire: down", []any{"err", errors.New("EOF")}, `[WARN] wire: down: err="EOF"`},
		{"a control character", slog.LevelInfo, "wire: up", []any{"dir", "a\n[ERR] b"}, `[INFO] wire: up: dir="a\n[ERR] b"`},
		{"a question", slog.LevelWarn, "beacon: copied?", []any{"n", 1}, `[WARN] beacon: copied? n=1`},
		{"a level without a name", slog.LevelWarn + 1, "wire: up", nil, `[WARN] wire: up`},
	} {
		t.Run(c.name, func(t *testing.T) {
			var out bytes.Buffer
			logs.From(log.New(&out, "", 0)).Log(t.Context(), c.level, c.message, c.fields...)
			if got := out.String(); got != c.want+"\n" {
				t.Errorf("the line is %q, want %q", got, c.want)
			}
		})
	}
}

func TestLineNamesCallersFile(t *testing.T) {
	var out bytes.Buffer
	logs.From(log.New(&out, "", log.Lshortfile)).Info("wire: up")
	if got := out.String(); !strings.HasPrefix(got, "logs_test.go:") {
		t.Errorf("the line is %q, want this file at its beginning", got)
	}
}

func TestUnwantedLevelsAreDisabled(t *testing.T) {
	filter := &logutils.LevelFilter{Levels: []logutils.LogLevel{"DEBUG", "INFO"}, MinLevel: "INFO", Writer: io.Discard}
	logger := logs.From(log.New(filter, "", 0))
	if logger.Enabled(t.Context(), slog.LevelDebug) || !logger.Enabled(t.Context(), slog.LevelInfo) {
		t.Error("a filter at INFO must disable DEBUG and enable INFO")
	}

	filter.SetMinLevel("DEBUG")
	if !logger.Enabled(t.Context(), slog.LevelDebug) {
		t.Error("DEBUG is disabled after the filter has changed to DEBUG")
	}

	if logs.From(log.New(io.Discard, "", 0)).Enabled(t.Context(), slog.LevelError) {
		t.Error("a logger that discards its lines is enabled")
	}
}

func TestFunctionFieldsMatchTextHandler(t *testing.T) {
	write := func(l *slog.Logger) {
		l.With("task", "7f").WithGroup("g").With("a key", "").Info("no luck",
			"text", "a=\"b\"\n",
			"bytes", []byte("x"),
			"at", time.Date(2000, 1, 2, 3, 4, 5, 0, time.UTC),
			"addr", netip.MustParseAddr("10.0.0.1"),
			"err", errors.New("not found"),
			"struct", struct{ N int }{1},
			"nothing", nil,
			slog.Attr{},
			slog.Group("h", "ratio", 0.5, "took", time.Second))
	}
	var got, text bytes.Buffer
	write(logs.ForFunctions(log.New(&got, "", 0)))
	write(slog.New(slog.NewTextHandler(&text, nil)))

	_, rest, _ := strings.Cut(text.String(), "msg=")
	if want := "[INFO] function: " + rest; got.String() != want {
		t.Errorf("the line is\n%swant\n%s", &got, want)
	}
}
