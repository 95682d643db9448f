package agentcmd

import (
	"encoding/json"
	"errors"
	"maps"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/logutils"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

// loggedAs returns the output of an agent's logger for one message with -log-format.
func loggedAs(t *testing.T, format, message string) string {
	t.Helper()
	o, err := ParseAgent([]string{"-log-format", format}, cmdtest.Getenv())
	if err != nil {
		t.Fatal(err)
	}
	var b cmdtest.Buffer
	logger, _ := newAgentLogger(&b, o)
	logger.Print(message)
	return b.String()
}

func TestJSONLogFormat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // in which it is 2000
		const at = "2000-01-01T00:00:00.000Z"
		for _, c := range []struct {
			name, line string
			want       map[string]string
		}{
			{"fields", `[INFO] wire: link up: node=abc name="t 0" dialed=true error="a \"b\"\nc"`,
				map[string]string{"level": "INFO", "package": "wire", "event": "link up", "node": "abc", "name": "t 0", "dialed": "true", "error": "a \"b\"\nc"}},
			{"a list", `[WARN] membership: reached at other addresses now: addrs=[10.0.0.1:1 10.0.0.2:1] n=2`,
				map[string]string{"level": "WARN", "package": "membership", "event": "reached at other addresses now", "addrs": "[10.0.0.1:1 10.0.0.2:1]", "n": "2"}},
			{"no fields", `[ERR] agent: others cannot connect; open port 44201`,
				map[string]string{"level": "ERR", "package": "agent", "event": "others cannot connect; open port 44201"}},
			{"words behind the fields", `[WARN] membership: UDP is blocked: node="x"; let port=1 pass`,
				map[string]string{"level": "WARN", "package": "membership", "event": `UDP is blocked: node="x"; let port=1 pass`}},
			{"a field named like a part", `[INFO] agent: x: time=1 level=2 n=3 n=4`,
				map[string]string{"level": "INFO", "package": "agent", "event": "x", "time_": "1", "level_": "2", "n": "3", "n_": "4"}},
			{"an empty value", `[INFO] agent: x: spec= n=1`, map[string]string{"level": "INFO", "package": "agent", "event": "x", "spec": "", "n": "1"}},
			{"another program's line", "http: TLS handshake error\nand more", map[string]string{"level": "INFO", "package": "http", "event": "TLS handshake error\nand more"}},
			{"nothing", "", map[string]string{"level": "INFO", "package": "", "event": ""}},
		} {
			c.want["time"] = at
			text := loggedAs(t, "json", c.line)
			var got map[string]string
			if err := json.Unmarshal([]byte(text), &got); err != nil || strings.Count(text, "\n") != 1 || !strings.HasPrefix(text, `{"time":"`+at+`","level":`) {
				t.Errorf("%s: %q is written as %q (%v), want one line with one object that begins with the time", c.name, c.line, text, err)
			}
			if !maps.Equal(got, c.want) {
				t.Errorf("%s: %q has %q, want %q", c.name, c.line, got, c.want)
			}
		}
	})
}

func TestJournaldLogFormat(t *testing.T) {
	for line, want := range map[string]string{
		"[DEBUG] wire: x: n=1":      "<7>wire: x: n=1\n",
		"[INFO] wire: x":            "<6>wire: x\n",
		"[WARN] wire: x":            "<4>wire: x\n",
		"[ERR] wire: x":             "<3>wire: x\n",
		"http: panic\ngoroutine 1:": "<6>http: panic\n<6>goroutine 1:\n",
	} {
		var b cmdtest.Buffer
		logger, _ := newAgentLogger(&b, &Options{logLevel: "TRACE", logFormat: "journald"})
		if logger.Print(line); b.String() != want {
			t.Errorf("%q is written as %q, want %q", line, b.String(), want)
		}
	}
}

func TestTextLogFormat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if got, want := loggedAs(t, "text", "[INFO] wire: x: n=1"), "2000/01/01 00:00:00 [INFO] wire: x: n=1\n"; got != want {
			t.Errorf("the log has %q, want %q", got, want)
		}
	})
}

func TestLogLevelFiltersEveryFormat(t *testing.T) {
	for _, format := range []string{"text", "json", "journald"} {
		var b cmdtest.Buffer
		logger, filter := newAgentLogger(&b, &Options{logLevel: "WARN", logFormat: format})
		logger.Print("[INFO] agent: one")
		logger.Print("[WARN] agent: two")
		filter.SetMinLevel(logutils.LogLevel("INFO")) // as SIGHUP does
		logger.Print("[INFO] agent: three")
		if s := b.String(); strings.Contains(s, "one") || !strings.Contains(s, "two") || !strings.Contains(s, "three") {
			t.Errorf("%s: the log has %q, want two and three", format, s)
		}
	}
}

type brokenWriter struct{}

func (brokenWriter) Write([]byte) (int, error) { return 0, errors.New("closed") }

func TestFormatterReturnsWriteErrors(t *testing.T) {
	if n, err := (formatter{brokenWriter{}, jsonLine}).Write([]byte("x\n")); n != 0 || err == nil {
		t.Errorf("Write = %d, %v; want the error of the writer", n, err)
	}
}
