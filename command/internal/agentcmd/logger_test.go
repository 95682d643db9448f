package agentcmd

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/logutils"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// loggedAs returns the output of an agent's logger for one message with -log-format.
func loggedAs(t *testing.T, format string, write func(*log.Logger)) string {
	t.Helper()
	o, err := ParseAgent([]string{"-log-format", format}, cmdtest.Getenv())
	if err != nil {
		t.Fatal(err)
	}
	var b cmdtest.Buffer
	logger, _ := newAgentLogger(&b, o)
	write(logger)
	return b.String()
}

// record returns a function that logs as the packages of the agent do.
func record(level slog.Level, message string, fields ...any) func(*log.Logger) {
	return func(l *log.Logger) { logs.From(l).Log(context.Background(), level, message, fields...) }
}

// libraryText returns a function that logs as package http does.
func libraryText(text string) func(*log.Logger) {
	return func(l *log.Logger) { l.Print(text) }
}

func TestJSONLogFormat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // in which it is 2000
		const at = "2000-01-01T00:00:00.000Z"
		for _, c := range []struct {
			name  string
			write func(*log.Logger)
			want  map[string]string
		}{
			{"fields", record(slog.LevelInfo, "wire: link up", "node", "abc", logs.Quoted("name", "t 0"), "dialed", true, "error", errors.New("a \"b\"\nc")),
				map[string]string{"level": "INFO", "package": "wire", "event": "link up", "node": "abc", "name": "t 0", "dialed": "true", "error": "a \"b\"\nc"}},
			{"a list", record(slog.LevelWarn, "membership: reached at other addresses now", "addrs", []string{"10.0.0.1:1", "10.0.0.2:1"}, "n", 2),
				map[string]string{"level": "WARN", "package": "membership", "event": "reached at other addresses now", "addrs": "[10.0.0.1:1 10.0.0.2:1]", "n": "2"}},
			{"no fields", record(slog.LevelError, "agent: others cannot connect; open port 44201"),
				map[string]string{"level": "ERR", "package": "agent", "event": "others cannot connect; open port 44201"}},
			{"a message that resembles fields", record(slog.LevelWarn, `membership: UDP is blocked: node="x"; let port=1 pass`),
				map[string]string{"level": "WARN", "package": "membership", "event": `UDP is blocked: node="x"; let port=1 pass`}},
			{"a field named like a part", record(slog.LevelInfo, "agent: x", "time", 1, "level", 2, "n", 3, "n", 4),
				map[string]string{"level": "INFO", "package": "agent", "event": "x", "time_": "1", "level_": "2", "n": "3", "n_": "4"}},
			{"an empty value", record(slog.LevelInfo, "agent: x", "spec", "", "n", 1),
				map[string]string{"level": "INFO", "package": "agent", "event": "x", "spec": "", "n": "1"}},
			{"a value with a space", record(slog.LevelInfo, "agent: x", "dir", "/a b"),
				map[string]string{"level": "INFO", "package": "agent", "event": "x", "dir": "/a b"}},
			{"a library's line", libraryText("http: TLS handshake error\nand more"),
				map[string]string{"level": "INFO", "package": "http", "event": "TLS handshake error\nand more"}},
			{"nothing", libraryText(""), map[string]string{"level": "INFO", "package": "", "event": ""}},
		} {
			c.want["time"] = at
			text := loggedAs(t, "json", c.write)
			var got map[string]string
			if err := json.Unmarshal([]byte(text), &got); err != nil || strings.Count(text, "\n") != 1 || !strings.HasPrefix(text, `{"time":"`+at+`","level":`) {
				t.Errorf("%s: the log has %q (%v), want one line with one object that begins with the time", c.name, text, err)
			}
			if !maps.Equal(got, c.want) {
				t.Errorf("%s: the object has %q, want %q", c.name, got, c.want)
			}
		}
	})
}

func TestJournaldLogFormat(t *testing.T) {
	for want, write := range map[string]func(*log.Logger){
		"<7>wire: x: n=1\n":                 record(slog.LevelDebug, "wire: x", "n", 1),
		"<6>wire: x\n":                      record(slog.LevelInfo, "wire: x"),
		"<4>wire: x\n":                      record(slog.LevelWarn, "wire: x"),
		"<3>wire: x\n":                      record(slog.LevelError, "wire: x"),
		"<6>http: panic\n<6>goroutine 1:\n": libraryText("http: panic\ngoroutine 1:"),
	} {
		var b cmdtest.Buffer
		logger, _ := newAgentLogger(&b, &Options{logLevel: "TRACE", logFormat: "journald"})
		write(logger)
		if got := b.String(); got != want {
			t.Errorf("the log has %q, want %q", got, want)
		}
	}
}

func TestTextLogFormat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if got, want := loggedAs(t, "text", record(slog.LevelInfo, "wire: x", "n", 1)), "2000/01/01 00:00:00 [INFO] wire: x: n=1\n"; got != want {
			t.Errorf("the log has %q, want %q", got, want)
		}
	})
}

func TestLogLevelFiltersEveryFormat(t *testing.T) {
	for _, format := range []string{"text", "json", "journald"} {
		var b cmdtest.Buffer
		logger, filter := newAgentLogger(&b, &Options{logLevel: "WARN", logFormat: format})
		logs.From(logger).Info("agent: one")
		logs.From(logger).Warn("agent: two")
		filter.SetMinLevel(logutils.LogLevel("INFO")) // as SIGHUP does
		logs.From(logger).Info("agent: three")
		if s := b.String(); strings.Contains(s, "one") || !strings.Contains(s, "two") || !strings.Contains(s, "three") {
			t.Errorf("%s: the log has %q, want two and three", format, s)
		}
	}
}

type brokenWriter struct{}

func (brokenWriter) Write([]byte) (int, error) { return 0, errors.New("closed") }

func TestFormatterReturnsWriteErrors(t *testing.T) {
	if err := newFormatter(brokenWriter{}, nil, jsonLine).Write(logs.Entry{Message: "x"}); err == nil {
		t.Errorf("Write = %v, want the error of the writer", err)
	}
}
