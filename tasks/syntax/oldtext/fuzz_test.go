package oldtext

import (
	"strconv"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

// FuzzSentences checks that each fact is a part of its sentence.
func FuzzSentences(f *testing.F) {
	f.Add("every 5m: next at 12:00; last abc done", uint8(tasks.OK))
	f.Add("its files wait for room on the disk of a", uint8(tasks.Cancelled))
	f.Add("x: no such program in the image a:1; install it", uint8(tasks.NotFound))
	f.Add(`preparing: unknown parameter "a"; -in replaces b`, uint8(tasks.Exit))

	f.Fuzz(func(t *testing.T, s string, code uint8) {
		facts := []string{LastRun(s), UnknownParameter(s)}
		if wait := Wait(s); wait != nil {
			facts = append(facts, wait.Host)
		}
		if c := Cause(tasks.Code(code), s); c != nil {
			facts = append(facts, c.Program, c.Image, c.FilesDroppedOn, c.SetupWarning)
		}
		if p := Progress(s); p != nil {
			facts = append(facts, p.Detail)
		}

		for _, fact := range facts {
			if !strings.Contains(s, fact) {
				t.Errorf("%q is not a part of %q", fact, s)
			}
		}
		if got := UnknownField("line 2: unknown field " + strconv.Quote(s)); got != s {
			t.Errorf("UnknownField = %q, want %q", got, s)
		}
	})
}
