package jobs

import (
	"bufio"
	"io"
	"strings"
	"testing"
)

// FuzzWholeLines checks that the scanner loses no byte and splits no line, wherever a read ends.
func FuzzWholeLines(f *testing.F) {
	f.Add("a\n\nb", "c\r\nd")

	f.Fuzz(func(t *testing.T, first, second string) {
		rest := first + second
		s := bufio.NewScanner(io.MultiReader(strings.NewReader(first), strings.NewReader(second)))
		s.Buffer(nil, len(rest)+1)
		s.Split(scanWholeLines)

		for s.Scan() {
			isWhole := s.Text() == rest || strings.HasSuffix(s.Text(), "\n")
			if !isWhole || !strings.HasPrefix(rest, s.Text()) {
				t.Fatalf("%q is cut from %q", s.Text(), rest)
			}
			rest = rest[len(s.Text()):]
		}
		if rest != "" || s.Err() != nil {
			t.Errorf("%q is left: %v", rest, s.Err())
		}
	})
}
