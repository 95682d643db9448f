package shellwords

import (
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/bounds"
)

// FuzzQuotes scans any text as a script, and then as a quoted word, whose quotes must end with it.
func FuzzQuotes(f *testing.F) {
	f.Add("cat <<-'E' # it's\n\x00\n\tE\n")
	f.Add("echo \"$(a `b` \\\x00)\" $((1+(\x00))) <<<x")

	f.Fuzz(func(t *testing.T, s string) {
		bounds.Input(t, s)
		defer bounds.Check(t)()

		hasMark := strings.Contains(s, "\x00")
		if found := IsQuoted(s, 0) || IsInArithmetic(s, 0); found && !hasMark {
			t.Errorf("a mark is found in %q", s)
		}

		word := "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
		if got := IsQuoted(word+" \x00", 0); got != hasMark {
			t.Errorf("IsQuoted of %q and a mark = %v, want %v", word, got, hasMark)
		}
		if got := Split("echo " + word); !slices.Equal(got, []string{"echo", s}) {
			t.Errorf("the word %q is split into %q", word, got)
		}
	})
}
