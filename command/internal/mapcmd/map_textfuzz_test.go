package mapcmd

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/scagent/scagent/command/internal/hints"
)

// FuzzToken checks that a text is found between spaces, but not inside a longer number.
func FuzzToken(f *testing.F) {
	f.Add("echo 112", "12")
	f.Add("é", "\xa9")
	f.Add("", "")

	f.Fuzz(func(t *testing.T, line, word string) {
		if containsToken(line, word) && !strings.Contains(line, word) {
			t.Errorf("%q is found in %q", word, line)
		}
		if !containsToken(line+" "+word+" "+line, word) {
			t.Errorf("%q is not found between spaces", word)
		}
		if containsToken("11"+word, "1"+word) {
			t.Errorf("%q is found after a digit", "1"+word)
		}
	})
}

// FuzzSeparatorHint checks that the suggested -colsep splits a line at its separator and nowhere else.
func FuzzSeparatorHint(f *testing.F) {
	for _, s := range []string{"a|b", "a\tb", `"SEP=."`, "sep='"} {
		f.Add(s)
	}

	f.Fuzz(func(t *testing.T, line string) {
		_, separator := hints.FindUnsplit([]string{line}, func([]string) bool { return true })
		if named := separatorLine.FindStringSubmatch(line); named != nil {
			separator = named[1]
		}
		if separator == "" || !utf8.ValidString(line) {
			return
		}

		hint := hints.ColsepFlag(separator)
		quoted := hint[len("-colsep '") : len(hint)-1]
		pattern, err := regexp.Compile(strings.ReplaceAll(quoted, `'\''`, "'"))
		if err != nil || !slices.Equal(pattern.Split(line, -1), strings.Split(line, separator)) {
			t.Errorf("%s does not split %q at %q: %v", hint, line, separator, err)
		}
	})
}
