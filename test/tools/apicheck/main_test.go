package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

// files are the sources of a tiny module, by path. In a source, "@/ begins the path of a package of that module.
type files map[string]string

func (f files) write(t *testing.T) (dir string) {
	tree := fstest.MapFS{
		"go.mod":  {Data: []byte("module " + module + "\n\ngo 1.26\n")},
		"main.go": {Data: []byte("package main; func main() {}")},
	}
	for path, source := range f {
		source = strings.ReplaceAll(source, `"@/`, `"`+module+"/")
		tree[path] = &fstest.MapFile{Data: []byte(source)}
	}

	dir = t.TempDir()
	if err := os.CopyFS(dir, tree); err != nil {
		t.Fatal(err)
	}
	return dir
}

type testCase struct {
	before, after files
	stableOnly    bool
	failure       string // a part of the output; empty if the check passes
}

func (c testCase) run(t *testing.T) {
	t.Parallel()

	var out strings.Builder
	passed, err := check(&out, c.before.write(t), c.after.write(t), options{stableOnly: c.stableOnly})
	if err != nil {
		t.Fatal(err)
	}

	want := c.failure == ""
	if passed != want || !strings.Contains(out.String(), c.failure) {
		t.Errorf("check = %t, want %t with %q; it printed:\n%s", passed, want, c.failure, &out)
	}
}
