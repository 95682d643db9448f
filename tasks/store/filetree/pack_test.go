package filetree

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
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

// dirWithFile makes a directory that contains one file.
func dirWithFile(t *testing.T, dir string) string {
	t.Helper()
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, "a"), nil, 0o644)); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestPackerFailsIfDirectoryIsGone(t *testing.T) {
	move := func(dir string) error { return os.Rename(dir, dir+".old") }

	for _, c := range []struct {
		name      string
		change    func(dir string) error
		isWorkDir bool
	}{
		{"moved", move, false},
		{"replaced", func(dir string) error { return errors.Join(move(dir), os.Mkdir(dir, 0o755)) }, false},
		{"replaced by a copy", func(dir string) error { return errors.Join(move(dir), os.CopyFS(dir, os.DirFS(dir+".old"))) }, false},
		{"deleted", os.RemoveAll, false},
		{"deleted working directory", os.RemoveAll, true},
	} {
		for _, moment := range []string{"examined", "opened"} {
			t.Run(c.name+" before a file is "+moment, func(t *testing.T) {
				dir := dirWithFile(t, filepath.Join(t.TempDir(), "data"))
				given := dir
				if c.isWorkDir {
					if runtime.GOOS != "linux" {
						t.Skip("needs a system on which listing a deleted directory fails")
					}
					t.Chdir(dir)
					given = "."
				}
				change := func() bool {
					if err := c.change(dir); err != nil {
						t.Fatal(err)
					}
					return false
				}

				p := NewPacker(NewWriter(io.Discard))
				if moment == "examined" {
					p.Skip = func(string, string) bool { return change() }
				} else {
					p.Apart = func(string, string, fs.FileInfo) bool { return change() }
				}

				if err := p.Add(given, "."); err == nil || !strings.Contains(err.Error(), given+" was moved or deleted") {
					t.Errorf("got %v, want an error that names the missing directory", err)
				}
			})
		}
	}
}

func TestPackerRejectsDotDotAfterLink(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows removes \"..\" from a path before it follows links")
	}
	t.Chdir(t.TempDir())
	dirWithFile(t, "disk/data")
	if err := os.Symlink(dirWithFile(t, "disk/work"), "work"); err != nil {
		t.Fatal(err)
	}

	p := NewPacker(NewWriter(io.Discard))
	if err := p.Add("disk/work/../data", "plain"); err != nil {
		t.Errorf("without a link: %v", err)
	}
	if err := p.Add("work/../data", "linked"); err == nil || !strings.Contains(err.Error(), "use disk/data instead") {
		t.Errorf("with a link: got %v, want an error that gives the real path", err)
	}
}
