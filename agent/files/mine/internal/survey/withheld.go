package survey

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/filename"
	"github.com/scagent/scagent/tasks/syntax/shebang"
)

// withhold removes the private files of installations from a scanned section, and lists them in
// section.Withheld.
func (c *choice) withhold(section *Section) {
	for top, r := range c.roots {
		dir := section.Root.find(top)
		if r != allFiles || dir == nil || !filename.Within(top, section.Path) || c.isAsked(top) || !isOpen(top) {
			continue
		}

		if !hasOnlyPackages(top) {
			i := &installation{choice: c, top: top}
			section.Withheld = append(section.Withheld, i.prune(dir, top, false)...)
		}
	}
	slices.Sort(section.Withheld)
}

// isOpen reports whether all users can read an installation's bin directory, or its top directory
// if it has no bin. If not, it was installed with a strict umask, and file modes don't reveal which
// files are private.
func isOpen(top string) bool {
	info, err := os.Stat(filepath.Join(top, "bin"))
	if err != nil {
		info, err = os.Stat(top)
	}
	return err != nil || isPublic(info.Mode())
}

// isAsked reports whether Wish.Include contains path, or a directory above it.
func (c *choice) isAsked(path string) bool {
	for asked := range c.asked {
		if filename.Within(path, asked) {
			return true
		}
	}
	return false
}

// installation separates the private files of a world-readable installation (see isOpen) from its
// software.
type installation struct {
	*choice
	top      string
	recorded map[string]bool // nil until isRecorded needs it
}

// prune removes the private entries below dir, and returns their paths. isClosed says that other
// users can't enter dir.
func (i *installation) prune(dir *Entry, path string, isClosed bool) (withheld []string) {
	dir.Children = slices.DeleteFunc(dir.Children, func(e *Entry) bool {
		isPrivate := isClosed || !isPublic(e.Mode)
		if !e.Mode.IsDir() && !isPrivate || isLink(e) {
			return false
		}

		at := path + "/" + e.Name
		if e.Mode.IsDir() {
			below := i.pruneDir(e, at, isPrivate)
			withheld = append(withheld, below...)
			return slices.Contains(below, at)
		}

		if i.asked[at] || i.isExecutable(at, e.Mode) || i.isLibrary(at) || i.isRecorded(at) {
			return false
		}
		withheld = append(withheld, at)
		return true
	})
	return withheld
}

// pruneDir removes the private entries below a subdirectory, and returns their paths. If the
// subdirectory is private and no file in it remains, it returns just the subdirectory's own path.
func (i *installation) pruneDir(dir *Entry, path string, isPrivate bool) (withheld []string) {
	if i.roots[path] == allFiles || hasOnlyPackages(path) || isPrivate && i.isClosedPackage(path) {
		return nil
	}

	isPrivate = isPrivate && i.roots[path] == 0 // a directory on a search path isn't private
	withheld = i.prune(dir, path, isPrivate)

	hasFiles := slices.ContainsFunc(dir.Children, func(e *Entry) bool { return !isLink(e) })
	if isPrivate && !hasFiles && len(withheld) > 0 {
		return []string{path}
	}
	return withheld
}

func isLink(e *Entry) bool { return e.Target != "" }

// isExecutable reports whether a file is a program. Outside the directories of programs, it also
// checks the file's first bytes, because chmod -R 700 marks documents as executable too.
func (i *installation) isExecutable(path string, mode fs.FileMode) bool {
	if mode&0o111 == 0 {
		return false
	}
	if dir := filepath.Dir(path); i.examined[dir] || isForPrograms(filepath.Base(dir)) {
		return true
	}

	head, _ := shebang.ReadHead(path) // an unreadable file can't be uploaded anyway
	return bytes.HasPrefix(head, []byte("#!")) || bytes.HasPrefix(head, []byte("\x7fELF"))
}

// These suffixes identify libraries. Compiled libraries are recognized anywhere, but modules only
// where interpreters look for them, because settings files have the same suffixes.
var (
	compiledSuffixes = []string{".a", ".jar", ".rlib", ".node"}
	moduleSuffixes   = []string{".py", ".pm", ".pl", ".rb", ".js", ".mjs", ".cjs", ".lua", ".tcl", ".php", ".sh", ".bash", ".R"}
)

func (i *installation) isLibrary(path string) bool {
	suffix := filepath.Ext(path)
	if isSharedLibrary(path) || slices.Contains(compiledSuffixes, suffix) {
		return true
	}

	name := strings.TrimPrefix(path, i.top+"/")
	first, _, _ := strings.Cut(name, "/")
	isSearched := i.libraries[i.top] || slices.Contains(libraryDirs, first) || i.managed[i.top] && isInLibraryDir(name)
	return isSearched && slices.Contains(moduleSuffixes, suffix)
}

func isInLibraryDir(path string) bool {
	return slices.ContainsFunc(libraryDirs, func(name string) bool { return strings.Contains(path, "/"+name+"/") })
}
