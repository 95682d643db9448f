package filename

import (
	"net/url"
	"strings"
	"testing"
)

// FuzzSubstitute checks that a substitute is allowed, and decodes to its name.
func FuzzSubstitute(f *testing.F) {
	for _, name := range []string{"a:b?", "nul .txt", "COM¹", "end. ", "\xff", ".."} {
		f.Add(name)
	}

	f.Fuzz(func(t *testing.T, name string) {
		name, _, _ = strings.Cut(name, "/")
		for _, goos := range []string{"windows", "darwin", "linux"} {
			got := Substitute(goos, name)
			if !Allowed(goos, got) {
				t.Errorf("Substitute(%s, %q) = %q, which is not allowed", goos, name, got)
			}
			if back, _ := url.PathUnescape(got); back != name && !strings.Contains(name, "%") {
				t.Errorf("Substitute(%s, %q) = %q, which stands for %q", goos, name, got, back)
			}
		}
	})
}
