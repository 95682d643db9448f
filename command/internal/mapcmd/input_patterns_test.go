package mapcmd

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func TestPatternFromWindowsFindsItsFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.CopyFS(".", fstest.MapFS{"p/a/1.png": {}, "p/[b]/2.png": {}, "p/a/.3.png": {}, "p/.c/4.png": {}}); err != nil {
		t.Fatal(err)
	}

	for typed, want := range map[string]string{
		`p/*/*.png`:   "p/[b]/2.png p/a/1.png",
		`./p/[b]/*`:   "p/[b]/2.png",
		`p/.c/?.png`:  "p/.c/4.png",
		`"p/*/*.png"`: "p/*/*.png",
		`what?`:       "what?",
	} {
		if got := expandPattern(strings.Trim(typed, `"`), "map a ::: "+typed); strings.Join(got, " ") != want {
			t.Errorf("%s stands for %q, want %s", typed, got, want)
		}
	}
}
