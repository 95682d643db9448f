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

// Survey lists the files and environment variables that belong in a snapshot.
type Survey struct {
	Sections []*Section
	Env      []string  // NAME=value
	Began    time.Time // when the scan began

	choice *choice
}

// Section is one scanned directory, with the files that the snapshot includes from it. The special
// section "/" holds the individual files and links that are outside all other sections.
type Section struct {
	Path string
	Root *Entry // the file system's root, with the directories down to Path

	Withheld []string // the private files and directories that were left out
}

// Entry is a file, a directory or a symbolic link.
type Entry struct {
	Name string
	changes.Stamp

	Target   string   // of a link
	Children []*Entry // of a directory, sorted by name
}

// Take scans this host for the files that w asks for.
func Take(ctx context.Context, w *Wish) (*Survey, error) {
	c, err := choose(w)
	if err != nil {
		return nil, err
	}

	began := time.Now()
	sections, linksOut, err := c.scanRoots(ctx, c.outerRoots())
	if err != nil {
		return nil, err
	}

	for _, link := range linksOut {
		c.addPublicFile(link)
	}
	return &Survey{Sections: append(sections, c.singlesSection()), Env: c.variables(), Began: began, choice: c}, nil
}

// scanRoots scans each directory in dirs into a Section. It also returns the symbolic links whose
// targets are outside all roots.
func (c *choice) scanRoots(ctx context.Context, dirs []string) (sections []*Section, linksOut []string, _ error) {
	s := &scan{choice: c, turns: make(chan struct{}, runtime.GOMAXPROCS(0))}
	ctx, s.fail = context.WithCancelCause(ctx)
	defer s.fail(nil)

	for _, dir := range dirs {
		section := &Section{Path: dir, Root: newDir("")}
		sections = append(sections, section)
		s.enter(ctx, section.Root.dirAt(dir), dir, c.roots[dir])
	}
	s.running.Wait()
	if ctx.Err() != nil {
		return nil, nil, context.Cause(ctx)
	}

	for _, section := range sections {
		c.withhold(section)
	}

	isWithheld := func(link string) bool {
		return !slices.ContainsFunc(sections, func(p *Section) bool { return p.Root.find(link) != nil })
	}
	return sections, slices.DeleteFunc(s.linksOut, isWithheld), nil
}

// scan reads directories in parallel. The choice must not change while it runs.
type scan struct {
	*choice
	turns   chan struct{}
	running sync.WaitGroup
	fail    context.CancelCauseFunc

	mu       sync.Mutex
	linksOut []string // links whose targets are outside all roots
}

// enter reads the directory at path into dir, in a new goroutine if a core is free.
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
		s.fail(fmt.Errorf("%w; hint: leave it out with -image-exclude", err))
	}
	if isStateDir(infos) {
		return
	}

	dir.Children = make([]*Entry, 0, len(infos))
	for _, info := range infos {
		if info.IsDir() && r <= programFiles { // if the subdirectory is a root, it is scanned as its own section
			continue
		}

		at := path + "/" + info.Name()
		own := max(r, s.roots[at])
		if s.skipped[at] || isCredential(at) || !own.takes(info.Name(), info.Mode()) {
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

// IsUnavailable reports whether err means that a file has disappeared since it was listed, or that
// the user may not read it. A snapshot skips such files.
func IsUnavailable(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOTDIR)
}

func readDir(path string) ([]fs.FileInfo, error) {
	// os.Open would make four more system calls. The trailing dot makes the call fail instead of
	// blocking if path is a pipe.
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

// takes reports whether a scan with reach r includes an entry with the given name and mode.
func (r reach) takes(name string, mode fs.FileMode) bool {
	switch r {
	case sharedLibraries:
		return isSharedLibrary(name)
	case programFiles:
		return isPublic(mode) || mode&0o111 != 0 || isSharedLibrary(name)
	}
	return r == allFiles || isPublic(mode)
}

// entryOf returns the Entry for a file, directory or link. It returns nil for a device, a pipe, a
// socket, or a link that has disappeared.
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

// singlesSection returns the section "/", which holds the entries of c.singles that no scan has covered.
func (c *choice) singlesSection() *Section {
	section := &Section{Path: "/", Root: newDir("")}

	for _, path := range slices.Sorted(maps.Keys(c.singles)) {
		info, err := os.Lstat(path)
		isTaken := c.reachAbove(path) != 0 || isCredential(path)
		if err != nil || isTaken && !c.asked[path] {
			continue
		}

		if info.IsDir() {
			section.Root.dirAt(path)
		} else if e := entryOf(path, info); e != nil {
			section.Root.dirAt(filepath.Dir(path)).insert(e)
		}
	}

	// Programs expect this directory. A task owns all files of its image, so it may write there.
	if dir := section.Root.dirAt("/var"); dir.Mode.IsDir() {
		dir.dirAt("/tmp")
	}
	return section
}

// newDir returns a directory entry that exists only as the parent of others. It has no modification
// time, because the real time changes with entries that aren't in the snapshot.
func newDir(name string) *Entry {
	return &Entry{Name: name, Stamp: changes.Stamp{Mode: fs.ModeDir | 0o755}}
}

// dirAt returns the directory at an absolute path below e, and creates any missing directories on
// the way.
func (e *Entry) dirAt(path string) *Entry {
	for name := range strings.SplitSeq(path, "/") {
		if name != "" {
			e = e.insert(newDir(name))
		}
	}
	return e
}

// insert adds child unless e already has a child with that name, and returns whichever is in the
// tree.
func (e *Entry) insert(child *Entry) *Entry {
	at, found := e.search(child.Name)
	if !found {
		e.Children = slices.Insert(e.Children, at, child)
	}
	return e.Children[at]
}

func (e *Entry) search(name string) (at int, found bool) {
	return slices.BinarySearchFunc(e.Children, name, func(c *Entry, name string) int { return strings.Compare(c.Name, name) })
}

// child returns the entry with a name, or nil.
func (e *Entry) child(name string) *Entry {
	if at, found := e.search(name); found {
		return e.Children[at]
	}
	return nil
}

// find returns the entry at an absolute path, or nil.
func (e *Entry) find(path string) *Entry {
	for name := range strings.SplitSeq(path, "/") {
		if name != "" && e != nil {
			e = e.child(name)
		}
	}
	return e
}

// Walk calls visit for each entry below e, parents first. path is the path of e, which is "" for
// the root, and visit receives the path of each entry's parent.
func (e *Entry) Walk(path string, visit func(dir string, e *Entry)) {
	for _, child := range e.Children {
		visit(path, child)
		if len(child.Children) > 0 {
			child.Walk(path+"/"+child.Name, visit)
		}
	}
}
