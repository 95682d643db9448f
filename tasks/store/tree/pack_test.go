package tree

import (
	"bytes"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestPackerSkipsFileThatDisappears(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"a.tmp", "b"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(name), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	var packed bytes.Buffer
	w := NewWriter(&packed)
	p := NewPacker(w)
	p.Apart = func(path, name string, _ fs.FileInfo) bool { // runs just before the file is opened
		if name == "a.tmp" {
			os.Remove(path)
		}
		return false
	}
	if err := p.Add(dir, "."); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}

	var names []string
	for r := NewReader(&packed); ; {
		e, _, err := r.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		names = append(names, e.Name)
		if _, err := io.Copy(io.Discard, r.File(&e)); err != nil {
			t.Fatal(err)
		}
	}
	if !slices.Equal(names, []string{"b"}) {
		t.Errorf("the tree contains %q, want only the file that stayed", names)
	}
}
