package tree

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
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

func TestPackerFailsIfDirectoryIsMoved(t *testing.T) {
	for _, moment := range []string{"before a file is examined", "before a file is opened"} {
		t.Run(moment, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "data")
			if err := errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(filepath.Join(dir, "a"), nil, 0o644)); err != nil {
				t.Fatal(err)
			}
			move := func() bool {
				if err := os.Rename(dir, dir+".old"); err != nil {
					t.Fatal(err)
				}
				return false
			}

			p := NewPacker(NewWriter(io.Discard))
			if moment == "before a file is examined" {
				p.Skip = func(string, string) bool { return move() }
			} else {
				p.Apart = func(string, string, fs.FileInfo) bool { return move() }
			}

			if err := p.Add(dir, "."); err == nil || !strings.Contains(err.Error(), dir+" was moved or deleted") {
				t.Errorf("got %v, want an error that names the missing directory", err)
			}
		})
	}
}
