package filename

import (
	"path/filepath"
	"testing"
)

func TestWithin(t *testing.T) {
	for _, c := range []struct {
		path, dir string
		want      bool
	}{
		{"/a/b", "/a", true},
		{"/a", "/a", true},
		{"/a", "/", true},
		{"a/b", "a", true},
		{"/ab", "/a", false},
		{"/a", "/a/b", false},
		{"/a", "", false},
	} {
		if got := Within(c.path, c.dir); got != c.want {
			t.Errorf("Within(%q, %q) = %t", c.path, c.dir, got)
		}
		if got := WithinOnHost(filepath.FromSlash(c.path), filepath.FromSlash(c.dir)); got != c.want {
			t.Errorf("WithinOnHost(%q, %q) = %t", c.path, c.dir, got)
		}
	}
}
