package gitcopy

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// fileSet has the entries of a copy by their names.
type fileSet map[string]File

// put adds an entry, and the directories above it.
func (s fileSet) put(f File) {
	s[f.Name] = f
	if dir := path.Dir(f.Name); dir != "." && !s[dir].IsDir {
		s.addDirs(dir)
	}
}

func (s fileSet) addDirs(names ...string) {
	for _, name := range names {
		s.put(File{Name: name, IsDir: true})
	}
}

// addText adds a file with generated contents. dated supplies its modification time, and may be
// nil.
func (s fileSet) addText(name, text string, dated fs.FileInfo) {
	s.put(File{Name: name, Contents: []byte(text), Info: dated})
}

// addAll adds each of the named entries that exists in dir, with everything below it.
func (s fileSet) addAll(dir string, names []string) error {
	for _, name := range names {
		err := walk(dir, name, stat(dir, name), func(f File) error {
			s.put(f)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// walk calls visit for the entry called name in dir, and for everything below it. It does nothing
// if info is nil, and skips lock files, links and sockets.
func walk(dir, name string, info fs.FileInfo, visit func(File) error) error {
	source := filepath.Join(dir, name)
	switch {
	case info == nil, strings.HasSuffix(name, ".lock"):
		return nil
	case info.Mode().IsRegular():
		return visit(File{Name: name, Source: source, Info: info})
	case !info.IsDir():
		return nil
	}

	if err := visit(File{Name: name, IsDir: true}); err != nil {
		return err
	}
	entries, err := os.ReadDir(source)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	for _, e := range entries {
		info, _ := e.Info() // nil if git has just removed it
		if err := walk(dir, path.Join(name, e.Name()), info, visit); err != nil {
			return err
		}
	}
	return nil
}

// stat returns the FileInfo for a path, or nil if it is missing. It follows links, because some
// tools link whole directories of a repository.
func stat(elements ...string) fs.FileInfo {
	info, _ := os.Stat(filepath.Join(elements...))
	return info
}

// readText returns the trimmed text of a small regular file, or "".
func readText(elements ...string) string {
	if info := stat(elements...); info == nil || !info.Mode().IsRegular() || info.Size() > 1<<20 {
		return ""
	}

	text, _ := os.ReadFile(filepath.Join(elements...))
	return strings.TrimSpace(string(text))
}

func namesWithPrefix(dir, prefix string) (names []string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), prefix) {
			names = append(names, e.Name())
		}
	}
	return names
}
