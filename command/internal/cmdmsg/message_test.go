package cmdmsg

import (
	"io"
	"strings"
	"testing"
)

func TestFormat(t *testing.T) {
	for name, c := range map[string]struct {
		level Level
		text  string
		color bool
		want  string
	}{
		"status":          {Status, "cancelled 2 jobs", true, "scagent: cancelled 2 jobs\n"},
		"no markers":      {Error, "it is full; make room", false, "scagent: error: it is full; make room\n"},
		"markers":         {Warning, "a; note: b; hint: c; hint: d", false, "scagent: warning: a\nscagent: note: b\nscagent: hint: c\nscagent: hint: d\n"},
		"command to copy": {Note, "a; hint: run:\n  make", false, "scagent: note: a\nscagent: hint: run:\nscagent:   make\n"},
		"color":           {Error, "a; hint: b", true, "scagent: \x1b[1;31merror:\x1b[0m a\nscagent: \x1b[1;36mhint:\x1b[0m b\n"},
	} {
		if got := Format(c.level, c.text, c.color); got != c.want {
			t.Errorf("%s: Format = %q, want %q", name, got, c.want)
		}
	}
}

func TestQuietPrinterKeepsErrorsAndWarnings(t *testing.T) {
	var b strings.Builder
	p := Printer{Writer: func() io.Writer { return &b }, Quiet: true}

	p.Error("a; hint: b")
	p.Warn("c")
	p.Note("d")
	p.Hint("e")
	p.Status("f")

	if want := "scagent: error: a\nscagent: hint: b\nscagent: warning: c\n"; b.String() != want {
		t.Errorf("the printer wrote %q, want %q", b.String(), want)
	}
}

func TestWithoutRepeatsKeepsWhatIsNew(t *testing.T) {
	got := WithoutRepeats("n2 is down; note: a; hint: b; hint: c", "waiting: n2 is down; note: a; hint: c")
	if want := "n2 is down; hint: b"; got != want {
		t.Errorf("WithoutRepeats = %q, want %q", got, want)
	}
}
