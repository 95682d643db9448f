//go:build integration && unix

package crossing

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
)

// tree is the contents of a directory, by path. A directory has an entry only if it is empty.
type tree map[string]entry

type entry struct {
	kind    entryKind
	content string // of a link: its target
}

type entryKind string

const (
	regular        entryKind = "file"
	executable     entryKind = "executable"
	symlink        entryKind = "link"
	emptyDirectory entryKind = "empty directory"
)

func file(content string) entry { return entry{regular, content} }

func (e entry) String() string {
	if e.kind == "" {
		return "nothing"
	}
	return fmt.Sprintf("%s of %d bytes %.30q", e.kind, len(e.content), e.content)
}

// content returns bytes that depend on a name, and in which no part repeats.
func content(name string, size int, binary bool) string {
	var seed [32]byte
	copy(seed[:], name)
	data := make([]byte, size)
	rand.NewChaCha8(seed).Read(data)

	if !binary {
		for i, b := range data {
			data[i] = 'a' + b%4
		}
	}
	return string(data)
}

func readTree(dir string) (tree, error) {
	t := tree{}
	err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil || path == dir {
			return err
		}

		e, err := readEntry(path, info.Mode())
		t.add(strings.TrimPrefix(path, dir+"/"), e)
		return err
	})
	return t, err
}

func (t tree) add(name string, e entry) {
	t[name] = e
	for dir := filepath.Dir(name); dir != "."; dir = filepath.Dir(dir) {
		delete(t, dir)
	}
}

func readEntry(path string, mode fs.FileMode) (entry, error) {
	if mode.IsDir() {
		return entry{kind: emptyDirectory}, nil
	}
	if mode&fs.ModeSymlink != 0 {
		target, err := os.Readlink(path)
		return entry{symlink, target}, err
	}

	data, err := os.ReadFile(path)
	if mode&0o100 != 0 {
		return entry{executable, string(data)}, err
	}
	return file(string(data)), err
}

func (t tree) write(dir string) error {
	for name, e := range t {
		if err := e.write(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return nil
}

func (e entry) write(path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}

	switch e.kind {
	case emptyDirectory:
		return os.MkdirAll(path, 0o755)
	case symlink:
		os.Remove(path) // a project may have the link from an earlier run
		return os.Symlink(e.content, path)
	case executable:
		return os.WriteFile(path, []byte(e.content), 0o755)
	}
	return os.WriteFile(path, []byte(e.content), 0o644)
}

// restore makes t the only contents of a directory.
func (t tree) restore(dir string) {
	for _, e := range value(os.ReadDir(dir)) {
		must(os.RemoveAll(filepath.Join(dir, e.Name())))
	}
	must(t.write(dir))
}

// must ends the process of a scenario after an error of the test itself.
func must(err error) {
	if err != nil {
		panic(err)
	}
}

func value[T any](v T, err error) T {
	must(err)
	return v
}
