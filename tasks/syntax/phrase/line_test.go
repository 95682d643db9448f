package phrase

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestLineIsShortAndPrintable(t *testing.T) {
	for _, s := range []string{
		strings.Repeat("x", 1000), strings.Repeat("ä ", 1000), strings.Repeat("x", 198) + "äb", strings.Repeat(" ", 5000) + "x",
		"a\x1b[2J\r\n\tb\xff", " a  b ", "", "\u202eevil", strings.Repeat("x", 200),
	} {
		got := Line(s)
		if len(got) > MaxLineBytes || !utf8.ValidString(got) || strings.ContainsAny(got, "\x1b\r\n\t\u202e") || strings.Contains(got, "  ") || Line(got) != got {
			t.Errorf("Line(%.20q) = %q, %d bytes; want one printable line of at most %d, which Line leaves as it is", s, got, len(got), MaxLineBytes)
		}
	}
	if got := Line(" a\n b "); got != "a b" {
		t.Errorf("Line = %q, want %q", got, "a b")
	}
}

func TestCutKeepsWholeCharacters(t *testing.T) {
	for _, c := range []struct {
		text string
		most int
		want string
	}{
		{"short", 10, "short"}, {"abcdef", 3, "abc"}, {"aäb", 2, "a"}, {"aäb", 3, "aä"}, {"x😀", 4, "x"}, {"😀", 1, ""},
		{strings.Repeat("\x80", 9), 8, strings.Repeat("\x80", 4)}, // not UTF-8: some bytes less
	} {
		if got := Cut(c.text, c.most); got != c.want {
			t.Errorf("Cut(%q, %d) = %q, want %q", c.text, c.most, got, c.want)
		}
	}
	if got := OneLine("ab\ncäd", 5); got != "ab c…" {
		t.Errorf("OneLine = %q, want %q", got, "ab c…")
	}
	if got := OneLine("a\u009b\u2028\xffb", 99); got != "a  \uFFFDb" {
		t.Errorf("OneLine = %q, want a space for each control character", got)
	}
}
