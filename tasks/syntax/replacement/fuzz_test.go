package replacement

import (
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/bounds"
)

// FuzzParse compares -I with strings.ReplaceAll, and checks that known values are not reported as unknown.
func FuzzParse(f *testing.F) {
	f.Add("{} {1/.} {name//} {other} ${x} {3} [0-9]{4} {#}{%}")

	f.Fuzz(func(t *testing.T, s string) {
		bounds.Input(t, s)
		defer bounds.Check(t)()

		in := &Input{Text: "a/b.c"}
		whole := Parser{Whole: "{}"}
		if got, want := whole.Parse(s).Fill(in, AsIs), strings.ReplaceAll(s, "{}", in.Text); got != want {
			t.Errorf("%q is filled as %q, want %q", s, got, want)
		}

		p := Parser{Left: "{", Right: "}", Width: 2, Names: []string{"name"}}
		word := p.Parse(s)
		if got := word.Fill(in, AsIs); !word.HasReplacement() && got != s {
			t.Errorf("the plain text %q is filled as %q", s, got)
		}

		more := s + "{name}{2}"
		if !slices.Equal(p.UnknownNames(more), p.UnknownNames(s)) || p.LargestUnknownNumber(more) != p.LargestUnknownNumber(s) {
			t.Errorf("the known values at the end of %q count as unknown", more)
		}
	})
}
