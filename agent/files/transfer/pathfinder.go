package transfer

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/tasks/store/tree"
)

// pathFinder finds and makes the directories for one task's results, by the rule in destination.go.
type pathFinder struct {
	top string // the output directory, which may be any link

	known    map[destination]directory // only those that exist
	made     map[string]bool           // by path
	unlocked map[string]fs.FileMode    // the earlier modes of directories that were read-only
	notes    []string
}

// directory is an existing directory. Its paths have no links.
type directory struct {
	real   string
	named  string   // the directory at or above it that confined elements must not leave
	linked []string // the directories on the way that the user has linked into the results

	isAncestor bool // the wanted directory does not exist, and this is the nearest one above it
}

func newPathFinder(top string) *pathFinder {
	return &pathFinder{
		top:      filepath.Clean(top),
		known:    map[destination]directory{},
		made:     map[string]bool{},
		unlocked: map[string]fs.FileMode{},
	}
}

// find returns the directory at a destination, or else the nearest one above it. It makes only the output directory.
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

func openTop(dir string) (directory, error) {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return directory{}, err
	}

	real, err := tree.RealPath(dir)
	return directory{real: real, named: real}, err
}

// findInParent takes the last step of find.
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
		return dir, fmt.Errorf("%s: it is a symbolic link that a task has returned; remove it, or name its target", at.path)
	}
	return dir, nil
}

// ErrLinkNotFollowed is the error for a link of the user that a result may not pass.
var ErrLinkNotFollowed = errors.New("this symbolic link leads outside, and the files are not known to come from your own job on a " +
	"trusted worker; use another output directory")

// follow returns the target of the user's link in dir.
func (p *pathFinder) follow(dir directory, link destination) (directory, error) {
	if st, err := os.Stat(link.path); err != nil || !st.IsDir() {
		return dir, fmt.Errorf("%s: it is not a directory, nor a link to one; move it away", link.path)
	}

	target, err := tree.RealPath(link.path)
	if err != nil {
		return dir, err
	}
	if link.confined > 0 && !isWithin(dir.named, target) {
		return dir, fmt.Errorf("%s: %w", link.path, ErrLinkNotFollowed)
	}

	dir.real = target
	if link.returned > 0 || isWithin(p.top, link.path) {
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
		p.notes = append(p.notes, "the directory "+at.path+" replaces a symbolic link that an earlier task has returned")
	}

	if err := os.Mkdir(at.path, 0o777); err != nil && !errors.Is(err, fs.ErrExist) { // another command may have made it
		return directory{}, err
	}
	p.made[at.path] = true
	return p.find(at)
}

// modeOf returns the mode that a directory had before unlock. isDir is false if the destination is anything else, even
// a link to a directory.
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
		os.Chmod(at.path, mode|usable) // after an error, the files report it
	}
}
