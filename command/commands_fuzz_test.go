package command

import (
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/test/harness/bounds"
)

// FuzzClean checks that cleaned text has only printable characters, and that clean does not change it
// again.
func FuzzClean(f *testing.F) {
	for _, s := range []string{"plain ü 日本", "a\x1b[2J\x1b]52;c;eA==\a", "\u202eabc", "\xff\xfe", "a\x00b\nc\td", "\ufffd", "\u0085\u2028", "\\x1b"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		bounds.Input(t, s)
		defer bounds.Check(t)()
		c := printable.Text(s)
		if !utf8.ValidString(c) || strings.ContainsFunc(c, func(r rune) bool { return !unicode.IsPrint(r) }) {
			t.Errorf("clean(%q) = %q", s, c)
		}
		if again := printable.Text(c); again != c {
			t.Errorf("clean(%q) = %q, and that cleaned %q", s, c, again)
		}
		if n := len([]rune(phrase.Shorten(s, 5))); n > 6 {
			t.Errorf("shorten(%q, 5) has %d letters", s, n)
		}
	})
}
