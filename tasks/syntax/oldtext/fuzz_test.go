package oldtext

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

// FuzzSentences checks that each fact is a part of its sentence.
func FuzzSentences(f *testing.F) {
	f.Add("x: no such program in the image a:1; install it", uint8(tasks.NotFound))
	f.Add(`exit status 1; -in replaces b`, uint8(tasks.Exit))

	f.Fuzz(func(t *testing.T, s string, code uint8) {
		var facts []string
		if c := Cause(tasks.Code(code), s); c != nil {
			facts = append(facts, c.Program, c.Image, c.FilesDroppedOn, c.SetupWarning)
		}

		for _, fact := range facts {
			if !strings.Contains(s, fact) {
				t.Errorf("%q is not a part of %q", fact, s)
			}
		}
	})
}
