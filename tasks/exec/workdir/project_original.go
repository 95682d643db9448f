package workdir

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/sandbox"
)

// searchBytes is how much of a file is searched at a time.
const searchBytes = 256 << 10

// original is what a worker has at the path of a project that it cannot mount. Usually that is the submitter's own
// directory. Tools such as CMake have stored its path, and follow it out of the task's copy.
type original struct {
	paths      []string            // of the project
	protection *sandbox.Protection // nil: this host has none
	search     *pathSearch         // nil with a protection
}

// pathSearch looks for a file that contains the path of its project. The tasks of a job share it.
type pathSearch struct {
	once  sync.Once
	found atomic.Value // the name of the file, or ""
}

type searchKey struct {
	path   string
	sentAt int64
}

type originalKey struct{}

// originalOf returns the original for a task whose project is not shown, or nil if the task cannot reach one.
func (ps *Projects) originalOf(t *tasks.Task) *original {
	if ps == nil || t.Image != nil {
		return nil
	}

	dirs := ps.reachableDirs(t.Project.Paths())
	if len(dirs) == 0 {
		return nil
	}

	o := &original{paths: t.Project.Paths()}
	if ps.canProtect() {
		o.protection = &sandbox.Protection{Dirs: dirs, Except: ps.private}
	} else {
		o.search = ps.searchOf(t.Project)
	}
	return o
}

// reachableDirs returns those paths, without links, that lead the task's user to a directory.
func (ps *Projects) reachableDirs(paths []string) (dirs []string) {
	for _, at := range paths {
		dir, err := filepath.EvalSymlinks(at)
		if err != nil || !filepath.IsAbs(dir) {
			continue
		}

		err = asUser(ps.user, func() error {
			_, err := os.Stat(dir + "/.")
			return err
		})
		if info, statErr := os.Stat(dir); statErr == nil && info.IsDir() && !os.IsPermission(err) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

func (ps *Projects) searchOf(p *tasks.Project) *pathSearch {
	ps.mu.Lock()
	defer ps.mu.Unlock()

	key := searchKey{path: p.Path, sentAt: p.SentAt.UnixNano()}
	if ps.searches[key] == nil {
		if len(ps.searches) >= maxProbes {
			clear(ps.searches)
		}
		ps.searches[key] = &pathSearch{}
	}
	return ps.searches[key]
}

// withOriginal passes o, which may be nil, to the attempt and its setup. Their tasks no longer have the path.
func withOriginal(ctx context.Context, o *original) context.Context {
	return context.WithValue(ctx, originalKey{}, o)
}

// guardOriginal returns the protection for the programs of d, or nil. Where the host has none, it looks for stored paths.
func (d *Dir) guardOriginal(ctx context.Context) *sandbox.Protection {
	o, _ := ctx.Value(originalKey{}).(*original)
	if o == nil {
		return nil
	}

	if o.search != nil && !d.isOfSetup() {
		o.search.once.Do(func() { o.search.found.Store(findStoredPath(d.root, ".", spellings(o.paths))) })
	}
	return o.protection
}

// remark returns the addition to the reason why the project is not shown. o may be nil.
func (o *original) remark() string {
	if o == nil {
		return ""
	}
	if o.protection != nil {
		return fmt.Sprintf("; the task may not write to %.200s itself or directly above it, so tools that have stored this path fail", o.paths[0])
	}

	name, _ := o.search.found.Load().(string)
	if name == "" {
		return ""
	}
	return fmt.Sprintf("; %.200q contains the path %.200s, which this worker cannot protect: "+
		"the task can change your real files even if it fails, and can succeed with old results", name, o.paths[0])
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

	// The second half of the buffer is searched again with the next part, because a path may lie across the border.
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
