package delivery

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/filename"
)

// pathFinder finds and creates the directories for one task's results. It enforces the rules for
// symbolic links that are described in place.go.
type pathFinder struct {
	top string // the output directory, which may itself be a link to anywhere

	known    map[destination]directory // a cache of the directories found to exist
	made     map[string]bool           // the paths of the directories that make has created
	unlocked map[string]fs.FileMode    // the original modes of directories that unlock made writable
	notes    []note.Note
}

// directory describes an existing directory. Symbolic links are resolved in real, named and linked.
type directory struct {
	real   string
	named  string   // the directory, at or above real, that confined path elements must stay in
	linked []string // targets of the user's links inside the results that the path passes through

	returnedLink string // the path of a link from a task that the path passes through, or ""
	isAncestor   bool   // the wanted directory does not exist, and this is the nearest one above it
}

func newPathFinder(top string) *pathFinder {
	return &pathFinder{
		top:      filepath.Clean(top),
		known:    map[destination]directory{},
		made:     map[string]bool{},
		unlocked: map[string]fs.FileMode{},
	}
}

// find returns the directory at a destination or, if that doesn't exist, its nearest existing
// ancestor. The only directory that it creates is the output directory.
func (p *pathFinder) find(at destination) (dir directory, err error) {
	if dir, isKnown := p.known[at]; isKnown {
		return dir, nil
	}

	if at.path == p.top || at.path == filepath.Dir(at.path) {
		dir, err = openTop(at.path)
	} else {
		dir, err = p.findInParent(at)
	}
	if err != nil || dir.isAncestor {
		return dir, err
	}

	if at.confined == 0 {
		dir.named = dir.real
	}
	p.known[at] = dir
	return dir, nil
}

// resolveDetours returns the real path of a directory such as link/../out, where cleaning the path
// as text would give the wrong location. Other paths are returned unchanged.
func resolveDetours(dir string) string {
	if filetree.WithoutDetours(dir) == dir {
		return dir
	}

	top, _ := openTop(dir) // an error is reported when the first file is written
	return cmp.Or(top.real, dir)
}

func openTop(dir string) (directory, error) {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return directory{}, err
	}

	real, err := filetree.RealPath(dir)
	return directory{real: real, named: real}, err
}

// findInParent finds the parent of at, and then resolves the last path element within it.
func (p *pathFinder) findInParent(at destination) (directory, error) {
	dir, err := p.find(at.parent())
	if err != nil || dir.isAncestor {
		return dir, err
	}

	switch st, err := os.Lstat(at.path); {
	case errors.Is(err, fs.ErrNotExist):
		dir.isAncestor = true
	case err != nil:
		return dir, err
	case st.IsDir():
		dir.real = filepath.Join(dir.real, filepath.Base(at.path))
	case !isReturnedLink(st):
		return p.follow(dir, at)
	case at.returned > 0:
		dir.isAncestor = true
	default:
		return p.followReturned(dir, at)
	}
	return dir, nil
}

// followReturned follows a link in dir that came from a task, because the user asked for a result
// below it. The target must be inside the output directory, or inside one of dir.linked.
func (p *pathFinder) followReturned(dir directory, link destination) (directory, error) {
	top, err := p.find(destination{path: p.top})
	if err != nil {
		return dir, err
	}

	target, err := p.follow(dir, link)
	if err != nil {
		return dir, err
	}

	contains := func(bound string) bool { return filename.WithinOnHost(target.real, bound) }
	if !contains(top.real) && !slices.ContainsFunc(dir.linked, contains) {
		return dir, returnedLinkError(link.path, "it points outside the output directory")
	}

	target.returnedLink = link.path
	return target, nil
}

func returnedLinkError(link, problem string) error {
	return fmt.Errorf("%s: this symbolic link came from a task, and %s; hint: remove the link, or mark it as yours with: touch -h %s",
		link, problem, tasks.QuoteWord(link))
}

// ErrLinkNotFollowed is returned if a result would have to be written through one of the user's
// symbolic links, and isn't allowed to follow that link.
var ErrLinkNotFollowed = errors.New("this symbolic link points outside the output directory; note: such links are followed only for your own jobs on " +
	"trusted workers; hint: use another output directory")

// follow returns the directory that a link in dir points to. It fails with ErrLinkNotFollowed if
// the link is confined and leads out of dir.named.
func (p *pathFinder) follow(dir directory, link destination) (directory, error) {
	if st, err := os.Stat(link.path); err != nil || !st.IsDir() {
		return dir, fmt.Errorf("%s: not a directory or a link to one; hint: move it out of the way", link.path)
	}

	target, err := filetree.RealPath(link.path)
	if err != nil {
		return dir, err
	}
	if link.confined > 0 && !filename.WithinOnHost(target, dir.named) {
		return dir, fmt.Errorf("%s: %w", link.path, ErrLinkNotFollowed)
	}

	dir.real = target
	if link.returned > 0 || filename.WithinOnHost(link.path, p.top) {
		dir.linked = append(slices.Clip(dir.linked), target)
	}
	return dir, nil
}

// make returns the directory at a destination, and makes it if it does not exist.
func (p *pathFinder) make(at destination) (directory, error) {
	if dir, err := p.find(at); err != nil || !dir.isAncestor {
		return dir, err
	}
	if _, err := p.make(at.parent()); err != nil {
		return directory{}, err
	}

	if st, err := os.Lstat(at.path); err == nil && isReturnedLink(st) {
		if err := os.Remove(at.path); err != nil {
			return directory{}, err
		}
		p.notes = append(p.notes, note.New(note.Replaced, "the directory %s replaces a symbolic link from an earlier task", at.path))
	}

	if err := os.Mkdir(at.path, 0o777); err != nil && !errors.Is(err, fs.ErrExist) { // another command may have made it
		return directory{}, err
	}
	p.made[at.path] = true
	return p.find(at)
}

// modeOf returns the mode that a directory had before unlock changed it. isDir is false if the
// destination is missing or isn't a directory, which includes a link to a directory.
func (p *pathFinder) modeOf(at destination) (mode fs.FileMode, isDir bool) {
	if dir, err := p.find(at); err != nil || dir.isAncestor {
		return 0, false
	}

	st, err := os.Lstat(at.path)
	if err != nil {
		return 0, false
	}
	return cmp.Or(p.unlocked[at.path], st.Mode()), st.IsDir()
}

// unlock makes a read-only directory writable.
func (p *pathFinder) unlock(at destination) {
	const usable = 0o700
	if mode, isDir := p.modeOf(at); isDir && mode&usable != usable {
		p.unlocked[at.path] = mode
		os.Chmod(at.path, mode|usable) // if this fails, writing the files reports the error
	}
}
