// Package pathuse decides where in a project's files an absolute path is in use, which means that
// a program may follow it.
//
// A path is in use in a build file, in a symlink's target, in a program's search path for libraries
// (rpath), and in other small text files, such as scripts and settings. It isn't in use where it
// merely records something: in documentation, logs, dependency files, caches, debug information,
// the settings of editors and the outputs in notebooks.
//
// The submitter applies these rules to the project's own path, which people type into any kind of
// file. A worker that cannot mount applies them to the path that it gives the project instead. Only
// programs write that path, mostly into reports, so it counts in fewer files (see File.IsCode).
package pathuse

import (
	"bytes"
	"debug/elf"
	"debug/macho"
	"encoding/json"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/project"
)

const (
	// MaxTextBytes is the size of the largest text file that counts, and how much of a build file is
	// read. Tools record the path near the beginning of a build file.
	MaxTextBytes = 1 << 20

	// headBytes is how much of a file must be free of zero bytes for it to count as text.
	headBytes = 8 << 10

	// maxBuildDepth is how many directories deep a build file may lie. It is enough for out/build/debug.
	maxBuildDepth = 3
)

// File is a regular file of a project.
type File struct {
	Name    string // relative to the project's root, with slashes
	Mode    fs.FileMode
	Size    int64
	InCache bool // it lies below a project.CacheTag
}

// Matters reports whether a path can be in use in f. If not, the file needn't be opened.
func (f File) Matters() bool {
	return f.Size > 0 && project.RepositoryOf(f.Name) == "" && (f.countsAsText() || f.mayBeProgram())
}

// UsedText returns the part of f's contents in which a path is in use, which may be empty. The
// result may point into buffer, which must have MaxTextBytes. Unreadable parts are ignored.
func (f File) UsedText(contents io.ReaderAt, buffer []byte) []byte {
	if !f.Matters() {
		return nil
	}

	size := min(f.Size, MaxTextBytes)
	n, _ := contents.ReadAt(buffer[:min(size, headBytes)], 0)
	if isBinary := bytes.IndexByte(buffer[:n], 0) >= 0; isBinary {
		return f.rpath(contents)
	}
	if !f.countsAsText() {
		return nil
	}

	more, _ := contents.ReadAt(buffer[n:size], int64(n))
	if path.Ext(f.Name) == ".ipynb" {
		return codeOfNotebook(buffer[:n+more])
	}
	return buffer[:n+more]
}

// codeOfNotebook returns the code cells of a Jupyter notebook, still as JSON. It returns all of text
// if that isn't a notebook.
func codeOfNotebook(text []byte) (code []byte) {
	var notebook struct {
		Cells []struct {
			Type   string          `json:"cell_type"`
			Source json.RawMessage `json:"source"`
		} `json:"cells"`
	}
	if err := json.Unmarshal(text, &notebook); err != nil || notebook.Cells == nil {
		return text
	}

	for _, cell := range notebook.Cells {
		if cell.Type == "code" {
			code = append(code, cell.Source...)
		}
	}
	return code
}

// IsCode reports whether f is a program, a script, a build file or part of a virtualenv, as opposed to
// data such as a report.
func (f File) IsCode(contents io.ReaderAt) bool {
	switch path.Ext(f.Name) {
	case ".sh", ".bash", ".py", ".pl", ".rb", ".R", ".bat", ".cmd", ".ps1": // scripts that often lack a #! line
		return true
	case ".cmake", ".make", ".mk", ".ninja", ".pc", ".la", ".pth", ".egg-link":
		return true
	}

	head := make([]byte, headBytes)
	n, _ := contents.ReadAt(head, 0)
	isBinary := bytes.IndexByte(head[:n], 0) >= 0
	return IsBuildFile(path.Base(f.Name)) || bytes.HasPrefix(head, []byte("#!")) || isBinary && f.mayBeProgram()
}

// countsAsText reports whether a path is in use anywhere in f, provided that f is text.
func (f File) countsAsText() bool {
	return IsBuildFile(f.Name) || f.Size <= MaxTextBytes && !f.InCache && !isRecord(f.Name) && !isOfEditor(f.Name)
}

func (f File) mayBeProgram() bool {
	base := path.Base(f.Name)
	isLibrary := strings.HasSuffix(base, ".so") || strings.Contains(base, ".so.") || strings.HasSuffix(base, ".dylib")
	return isLibrary || f.Mode&0o111 != 0
}

// rpath returns the directories in which an ELF or Mach-O file looks for libraries, one per line.
func (f File) rpath(contents io.ReaderAt) []byte {
	if !f.mayBeProgram() {
		return nil
	}

	var dirs []string
	if program, err := elf.NewFile(contents); err == nil {
		old, _ := program.DynString(elf.DT_RPATH)
		current, _ := program.DynString(elf.DT_RUNPATH)
		dirs = append(old, current...)
	} else if program, err := macho.NewFile(contents); err == nil {
		for _, load := range program.Loads {
			if rpath, isRpath := load.(*macho.Rpath); isRpath {
				dirs = append(dirs, rpath.Path)
			}
		}
	}
	return []byte(strings.Join(dirs, "\n"))
}

// IsBuildFile reports whether name is a file in which a well-known tool records the project's path,
// and later follows it. Such a file counts even in a cache.
func IsBuildFile(name string) bool {
	if strings.Count(name, "/") > maxBuildDepth {
		return false
	}

	switch base := path.Base(name); base {
	case "CMakeCache.txt", "build.ninja", "config.status", "Makefile": // CMake, Meson, Autoconf and other generators
		return true
	case "pyvenv.cfg", "activate": // a virtualenv
		return true
	default:
		return strings.HasPrefix(base, "__editable__") // pip install -e
	}
}

// isRecord reports whether name is documentation, a log or a compiler's dependency file.
func isRecord(name string) bool {
	dir, base := path.Split(name)
	extension := path.Ext(base)

	switch extension {
	case ".md", ".markdown", ".rst", ".adoc", ".log", ".out", ".err", ".d", ".Po", ".Plo", ".Tpo":
		return true
	}

	switch strings.TrimSuffix(base, ".txt") {
	case "README", "CHANGELOG", "CHANGES", "NEWS", "INSTALL", "TODO", ".depend", "depend.make", "compiler_depend.make", "compiler_depend.internal":
		return true
	}

	isLogDir := func(element string) bool { return element == "log" || element == "logs" }
	return slices.ContainsFunc(strings.Split(dir, "/"), isLogDir)
}

// isOfEditor reports whether name holds the settings or the state of an editor.
func isOfEditor(name string) bool {
	return slices.ContainsFunc(strings.Split(name, "/"), func(element string) bool {
		switch element {
		case ".vscode", ".idea", ".vs", ".zed", ".fleet", ".spyproject", ".Rproj.user", ".ipynb_checkpoints", ".dir-locals.el", "Session.vim":
			return true
		}
		return slices.Contains([]string{".code-workspace", ".sublime-project", ".sublime-workspace", ".iml"}, path.Ext(element))
	})
}

// Caches is the set of a project's directories that contain a project.CacheTag.
type Caches map[string]bool

// Note adds the directory of name if name is a project.CacheTag.
func (c Caches) Note(name string) {
	if path.Base(name) == project.CacheTag {
		c[path.Dir(name)] = true
	}
}

// Contain reports whether name lies below one of the directories.
func (c Caches) Contain(name string) bool {
	for len(c) > 0 && name != "." {
		name = path.Dir(name)
		if c[name] {
			return true
		}
	}
	return false
}
