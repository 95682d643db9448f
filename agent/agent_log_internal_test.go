package agent

import (
	"bytes"
	"errors"
	"log"
	"log/slog"
	"testing"

	"github.com/scagent/scagent/tasks/observe/logs"
)

func TestSlogReceivesFieldsAsStrings(t *testing.T) {
	t.Parallel()
	dropTime := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}
	var out bytes.Buffer
	parts, _ := loggers(nil, slog.New(slog.NewJSONHandler(&out, &slog.HandlerOptions{ReplaceAttr: dropTime})))

	logger := logs.From(parts)
	logger.Warn("tasks: worker not reached", "dir", "/a b", "attempt", 2, "cause", errors.New(`no "route"`))
	logger.Error("agent: want ADDR: a=b")
	logger.Debug("agent: not wanted")
	parts.Print("http: TLS handshake error")

	want := `{"level":"WARN","msg":"tasks: worker not reached","dir":"/a b","attempt":"2","cause":"no \"route\""}
{"level":"ERROR","msg":"agent: want ADDR: a=b"}
{"level":"INFO","msg":"http: TLS handshake error"}
`
	if got := out.String(); got != want {
		t.Errorf("the records are\n%swant\n%s", got, want)
	}
}

func TestRecordsBecomeLog(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	_, records := loggers(log.New(&out, "", 0), nil)
	records.Error("no luck", "task", "abc")
	if got, want := out.String(), "[ERR] function: \"no luck\" task=abc\n"; got != want {
		t.Errorf("the line is %q, want %q", got, want)
	}
}
