package workdir

import (
	"bytes"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/scagent/scagent/tasks/project"
)

// searchBytes is how much of a file is searched at a time.
const searchBytes = 256 << 10

// findInBuildFiles is like findStoredPath, but reads only build files, because reading all files
// would slow down every job.
func findInBuildFiles(root *os.Root, dir string, paths [][]byte) string {
	finder := &pathFinder{root: root, paths: paths, buffer: make([]byte, 2*searchBytes)}

	var find func(dir string, depth int) string
	find = func(dir string, depth int) string {
		entries, _ := readDir(root, dir)
		for _, e := range entries {
			name := path.Join(dir, e.Name())

			found := ""
			if e.IsDir() && depth < project.MaxBuildDepth {
				found = find(name, depth+1)
			} else if !e.IsDir() && project.IsBuildFile(e.Name()) {
				found = finder.findIn(name, e.Type())
			}
			if found != "" {
				return found
			}
		}
		return ""
	}
	return find(dir, 0)
}

// spellings returns the paths as files may contain them: with slashes, and as this system writes them.
func spellings(paths []string) (all [][]byte) {
	for _, at := range paths {
		native := filepath.FromSlash(at)
		for _, text := range slices.Compact([]string{at, native, strings.ReplaceAll(native, `\`, `\\`)}) {
			all = append(all, []byte(text))
		}
	}
	return all
}

// findStoredPath returns the name of a file or link below dir that contains one of the paths, or "".
func findStoredPath(root *os.Root, dir string, paths [][]byte) string {
	return (&pathFinder{root: root, paths: paths, buffer: make([]byte, 2*searchBytes)}).findBelow(dir)
}

// pathFinder is the state of findStoredPath. It skips the files that it cannot read.
type pathFinder struct {
	root   *os.Root
	paths  [][]byte
	buffer []byte
}

func (f *pathFinder) findBelow(dir string) string {
	entries, _ := readDir(f.root, dir)
	for _, e := range entries {
		if found := f.findIn(path.Join(dir, e.Name()), e.Type()); found != "" {
			return found
		}
	}
	return ""
}

func (f *pathFinder) findIn(name string, kind fs.FileMode) string {
	var isStored bool
	switch {
	case kind.IsDir():
		return f.findBelow(name)
	case kind == fs.ModeSymlink:
		target, _ := f.root.Readlink(name)
		isStored = f.isIn([]byte(target))
	case kind.IsRegular():
		isStored = f.isInFile(name)
	}

	if !isStored {
		return ""
	}
	return name
}

func (f *pathFinder) isInFile(name string) bool {
	file, err := f.root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer file.Close()

	// Search the second half of the buffer again with the next piece, because a path may span the
	// boundary.
	for kept := 0; ; kept = copy(f.buffer, f.buffer[searchBytes:]) {
		n, err := io.ReadFull(file, f.buffer[kept:])
		if f.isIn(f.buffer[:kept+n]) {
			return true
		}
		if err != nil {
			return false
		}
	}
}

func (f *pathFinder) isIn(text []byte) bool {
	return slices.ContainsFunc(f.paths, func(at []byte) bool { return bytes.Contains(text, at) })
}
