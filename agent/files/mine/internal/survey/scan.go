package survey

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/scagent/scagent/tasks/store/changes"
)

// Survey has the files of a snapshot.
type Survey struct {
	Parts []*Part
	Env   []string  // NAME=value
	Began time.Time // of the scan
}

// Part is a directory with the files that are taken from it. The part "/" has the single files and links outside of the others.
type Part struct {
	Path string
	Root *Entry // the root directory, with the directories down to Path
}

// Entry is a file, a directory or a symbolic link.
type Entry struct {
	Name string
	changes.Stamp

	Target   string   // of a link
	Children []*Entry // of a directory, sorted by name
}

// Take finds the files of a wish.
func Take(ctx context.Context, w *Wish) (*Survey, error) {
	c, err := choose(w)
	if err != nil {
		return nil, err
	}

	result := &Survey{Env: c.variables(), Began: time.Now()}
	s := &scan{choice: c, turns: make(chan struct{}, runtime.GOMAXPROCS(0))}
	ctx, s.fail = context.WithCancelCause(ctx)
	defer s.fail(nil)

	for _, dir := range c.outerRoots() {
		part := &Part{Path: dir, Root: newDir("")}
		result.Parts = append(result.Parts, part)
		s.enter(ctx, part.Root.dirAt(dir), dir, c.roots[dir])
	}
	s.running.Wait()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}

	for _, link := range s.linksOut {
		c.addPublicFile(link)
	}
	result.Parts = append(result.Parts, c.singlesPart())
	return result, nil
}

// scan reads directories on all cores. The choice is constant meanwhile.
type scan struct {
	*choice
	turns   chan struct{}
	running sync.WaitGroup
	fail    context.CancelCauseFunc

	mu       sync.Mutex
	linksOut []string // whose targets are in no root
}

// enter fills a directory, on another goroutine if a core is free.
func (s *scan) enter(ctx context.Context, dir *Entry, path string, r reach) {
	select {
	case s.turns <- struct{}{}:
		s.running.Go(func() {
			s.fill(ctx, dir, path, r)
			<-s.turns
		})
	default:
		s.fill(ctx, dir, path, r)
	}
}

func (s *scan) fill(ctx context.Context, dir *Entry, path string, r reach) {
	if ctx.Err() != nil {
		return
	}

	infos, err := readDir(path)
	if err != nil && !IsUnavailable(err) {
		s.fail(fmt.Errorf("%w; leave it out with -image-exclude", err))
	}
	if isStateDir(infos) {
		return
	}

	dir.Children = make([]*Entry, 0, len(infos))
	for _, info := range infos {
		at := path + "/" + info.Name()
		own := max(r, s.roots[at])
		if s.skipped[at] || isCredential(at) || !own.takes(info.Mode()) {
			continue
		}

		e := entryOf(at, info)
		if e == nil {
			continue
		}
		dir.Children = append(dir.Children, e)

		if e.Mode.IsDir() {
			s.enter(ctx, e, at, own)
		} else if e.Target != "" {
			s.noteLink(at, e.Target)
		}
	}
}

// IsUnavailable reports whether a file has gone since it was listed, or the user may not read it. A snapshot does without it.
func IsUnavailable(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOTDIR)
}

func readDir(path string) ([]fs.FileInfo, error) {
	// os.Open makes four further system calls. With the dot, opening a pipe fails and does not block.
	fd, err := syscall.Open(path+"/.", syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: path, Err: err}
	}
	f := os.NewFile(uintptr(fd), path)
	defer f.Close()

	infos, err := f.Readdir(-1)
	slices.SortFunc(infos, func(a, b fs.FileInfo) int { return strings.Compare(a.Name(), b.Name()) })
	return infos, err
}

// takes reports whether a scan takes an entry with a mode.
func (r reach) takes(mode fs.FileMode) bool {
	if r == programFiles {
		return !mode.IsDir() && (isPublic(mode) || mode&0o111 != 0)
	}
	return r == allFiles || isPublic(mode)
}

// entryOf returns nil for a device, a pipe, a socket, and a link that has gone.
func entryOf(path string, info fs.FileInfo) *Entry {
	e := &Entry{Name: info.Name(), Stamp: changes.StampOf(info)}
	e.Mode &= fs.ModeType | fs.ModePerm

	switch e.Mode.Type() {
	case 0, fs.ModeDir:
		return e
	case fs.ModeSymlink:
		e.Size = 0
		if e.Target, _ = os.Readlink(path); e.Target != "" {
			return e
		}
	}
	return nil
}

func (s *scan) noteLink(path, target string) {
	if !filepath.IsAbs(target) {
		target = filepath.Join(filepath.Dir(path), target)
	}
	if s.reachAbove(filepath.Clean(target)) != 0 {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.linksOut = append(s.linksOut, path)
}

// singlesPart returns the part with the singles that no scan has taken.
func (c *choice) singlesPart() *Part {
	part := &Part{Path: "/", Root: newDir("")}

	for _, path := range slices.Sorted(maps.Keys(c.singles)) {
		info, err := os.Lstat(path)
		isTaken := c.reachAbove(path) != 0 || isCredential(path)
		if err != nil || isTaken && !c.asked[path] {
			continue
		}

		if info.IsDir() {
			part.Root.dirAt(path)
		} else if e := entryOf(path, info); e != nil {
			part.Root.dirAt(filepath.Dir(path)).insert(e)
		}
	}
	return part
}

// newDir returns a directory that only leads to others. It has no time, because that changes with entries that are not taken.
func newDir(name string) *Entry {
	return &Entry{Name: name, Stamp: changes.Stamp{Mode: fs.ModeDir | 0o755}}
}

// dirAt returns the directory at an absolute path, and adds the missing ones.
func (e *Entry) dirAt(path string) *Entry {
	for name := range strings.SplitSeq(path, "/") {
		if name != "" {
			e = e.insert(newDir(name))
		}
	}
	return e
}

// insert adds a child unless there is one with its name, and returns that child.
func (e *Entry) insert(child *Entry) *Entry {
	at, found := slices.BinarySearchFunc(e.Children, child.Name, func(c *Entry, name string) int { return strings.Compare(c.Name, name) })
	if !found {
		e.Children = slices.Insert(e.Children, at, child)
	}
	return e.Children[at]
}

// Walk calls visit with each entry below the directory at path, parents first. The path of the root is "".
func (e *Entry) Walk(path string, visit func(dir string, e *Entry)) {
	for _, child := range e.Children {
		visit(path, child)
		if len(child.Children) > 0 {
			child.Walk(path+"/"+child.Name, visit)
		}
	}
}
