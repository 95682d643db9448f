package shellwords

import (
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/bounds"
)

// FuzzQuotes splits any text as a quoted word, whose quotes must end with it.
func FuzzQuotes(f *testing.F) {
	f.Add("cat <<-'E' # it's\n\x00\n\tE\n")
	f.Add("echo \"$(a `b` \\\x00)\" $((1+(\x00))) <<<x")

	f.Fuzz(func(t *testing.T, s string) {
		bounds.Input(t, s)
		defer bounds.Check(t)()

		word := "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
		if got := Split("echo " + word); !slices.Equal(got, []string{"echo", s}) {
			t.Errorf("the word %q is split into %q", word, got)
		}
	})
}
