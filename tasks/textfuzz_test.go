package tasks_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	. "github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/notes"
	"github.com/scagent/scagent/tasks/aspect/uploaded"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// FuzzShellParts checks that the parts of a line give the line again, also with ranges that SetShell has not written.
func FuzzShellParts(f *testing.F) {
	f.Add("echo ", "it's 5%", "5-9")
	f.Add("'a b' ", "", "0-5 6-8")

	f.Fuzz(func(t *testing.T, code, value, ranges string) {
		var task, again Task
		task.SetShell([]ShellPart{{Text: code}, {Text: value, IsValue: true}})
		parts, err := task.ShellParts()
		isPlain := QuoteWord(value) == value && !strings.ContainsAny(value, "%=,")
		isKept := isPlain || slices.Contains(parts, ShellPart{Text: value, IsValue: true})
		if err != nil || !isKept {
			t.Fatalf("the parts of %q = %v, %v; want the value %q", task.Shell, parts, err, value)
		}

		notes.SetAllMetadata(&task, map[string]string{"scagent-shell-values": ranges})
		parts, err = task.ShellParts()
		again.SetShell(parts)
		if err == nil && again.Shell != task.Shell {
			t.Errorf("%q with the ranges %q came back as %q", task.Shell, ranges, again.Shell)
		}
	})
}

// FuzzTexts checks that sources and lists of names lose nothing, and that a cause is one line of the output.
func FuzzTexts(f *testing.F) {
	f.Add(".=%2Fhome&a%2Fb=/x&%zz")
	f.Add("a,n[1,2],[")
	f.Add("throw x\n ^\n\nError: x\n  at f\nNode.js v22.1.0")

	f.Fuzz(func(t *testing.T, s string) {
		sources := uploaded.ParseSources(s)
		if written := sources.String(); written != "" && !maps.Equal(uploaded.ParseSources(written), sources) {
			t.Errorf("%q are written as %q", sources, written)
		}
		if names := SplitNames(s); strings.Join(names, ",") != s {
			t.Errorf("SplitNames(%q) = %q", s, names)
		}

		failed := Result{State: StateFailed, Outcome: Outcome{Code: Exit}, Stderr: []byte(s)}
		said := failed.Said()
		isUnedited := len(s) <= MaxLineBytes/2 && !strings.Contains(s, "\x1b")
		isLine := slices.ContainsFunc(strings.Split(s, "\n"), func(l string) bool { return phrase.Line(l) == said })
		if strings.Contains(said, "\n") || isUnedited && !isLine {
			t.Errorf("Said of %q = %q", s, said)
		}
	})
}
