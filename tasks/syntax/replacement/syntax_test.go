package replacement

import (
	"reflect"
	"strings"
	"testing"
)

func TestSyntaxSurvivesItsText(t *testing.T) {
	for _, s := range []Syntax{{}, {Whole: "&=\xff\n", Width: 4, PerTask: 2, In: []string{"{}"}, FileWords: []string{"{}.a", "b {}"}, PlainBraces: true}} {
		if got := ParseSyntax(s.String()); !reflect.DeepEqual(got, s) {
			t.Errorf("%q gives %+v, want %+v", s.String(), got, s)
		}
	}
}

func TestRetryKnowsBracesAndTheStringOfTheJob(t *testing.T) {
	for _, c := range []struct{ stored, command, want string }{
		{"", "x {} {1} [{2}]", "x a.b a.b []"},
		{"width=1", "x {} {1} [0-9]{2}", "x a.b a.b [0-9]{2}"},
		{"width=1&whole=@", "x in=@", "x in=a.b"},
		{"width=0&whole=@", "x{1} @", "x{1} a.b"},
		{"width=1&whole=@", "x {.}", "x a"},
		{"width=1&whole=@", "scp {} me@host:", "scp a.b me@host:"},
		{"width=1&whole=@&braces=plain", "find @ -exec cat {} +", "find a.b -exec cat {} +"},
		{"width=1&whole=@&braces=plain", "x {}", "x a.b"},
		{"width=1&whole={{}}", "x {{}} {{.}}", "x a.b a"},
	} {
		in := InputOf([]string{"a.b"}, 1)
		syntax := ParseSyntax(c.stored).ForRetry(in, strings.Fields(c.command)...)

		if got := syntax.Parser().Parse(c.command).Fill(in, AsIs); got != c.want {
			t.Errorf("with %q, %s gives %q, want %q", c.stored, c.command, got, c.want)
		}
	}
}
