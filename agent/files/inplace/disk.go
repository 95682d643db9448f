package inplace

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/files/delivery/local"
	"golang.org/x/text/unicode/norm"
)

// disk accesses the entries of a directory tree without following symbolic links, and only by their
// exact spelling, even if the file system ignores case.
type disk struct {
	root *os.Root

	realDirs  map[string]bool            // directories known not to be links
	spellings map[string]map[string]bool // cached directory listings, for isSpelled
	made      map[string]bool            // names created here, which the file system may store in another form
	removedAt map[string]time.Time       // when each entry was removed, keyed by fold of its name

	changedDirs map[string]bool        // directories changed since the last takeChangedDirs
	finalModes  map[string]fs.FileMode // directory modes for restoreDirs to set
	finalTimes  map[string]time.Time
}

func newDisk(root *os.Root) *disk {
	return &disk{
		root:        root,
		realDirs:    map[string]bool{".": true},
		spellings:   map[string]map[string]bool{},
		made:        map[string]bool{},
		removedAt:   map[string]time.Time{},
		changedDirs: map[string]bool{},
		finalModes:  map[string]fs.FileMode{},
		finalTimes:  map[string]time.Time{},
	}
}

// blockedError says that an entry can't be placed, because something else occupies its name or the
// name of a parent directory.
type blockedError struct{ name, why string }

// Error returns the words that follow the name of the entry in a message.
func (e *blockedError) Error() string { return "wasn't updated, because " + e.reason() }

func (e *blockedError) reason() string { return fmt.Sprintf("%.200q %s", e.name, e.why) }

const otherSpelling = "has the same name as another file on this disk"

func notADirectory(name string, info fs.FileInfo) error {
	if info.Mode().Type() == fs.ModeSymlink {
		return &blockedError{name, "is a symbolic link locally"}
	}
	return &blockedError{name, "is a file locally"}
}

// fold normalizes case and Unicode form, so that names that some file systems treat as the same
// compare equal.
func fold(name string) string { return strings.ToUpper(norm.NFC.String(name)) }

func (d *disk) has(name string) bool {
	_, err := d.root.Lstat(name)
	return err == nil
}

// lookUp returns the FileInfo of an entry, or nil if it doesn't exist. It returns a blockedError if
// a parent isn't a real directory, or if the entry exists under another spelling.
func (d *disk) lookUp(name string) (fs.FileInfo, error) {
	if dir := path.Dir(name); !d.realDirs[dir] {
		above, err := d.lookUp(dir)
		if above == nil {
			return nil, err
		}
		if !above.IsDir() {
			return nil, notADirectory(dir, above)
		}
		d.realDirs[dir] = true
	}

	info, err := d.lstat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err == nil && !d.isSpelled(name):
		return nil, &blockedError{name, otherSpelling}
	}
	return info, err
}

// lstat calls Lstat, but retries for a while if the kernel still reports a just-removed entry under
// another spelling. With FUSE, that lasts about a second.
func (d *disk) lstat(name string) (fs.FileInfo, error) {
	const pause, patience = 50 * time.Millisecond, 3 * time.Second

	for {
		info, err := d.root.Lstat(name)
		if err != nil || len(d.removedAt) == 0 || time.Since(d.removedAt[fold(name)]) > patience || d.isSpelled(name) {
			return info, err
		}
		time.Sleep(pause)
	}
}

// isSpelled reports whether an existing entry is spelled exactly as name. It lists the directory
// only if the cheaper checks are inconclusive.
func (d *disk) isSpelled(name string) bool {
	dir, base := path.Dir(name), path.Base(name)
	otherCase := strings.ToUpper(base)
	if otherCase == base {
		otherCase = strings.ToLower(base)
	}

	isASCII := utf8.RuneCountInString(base) == len(base)
	if d.made[name] || isASCII && (otherCase == base || !d.has(path.Join(dir, otherCase))) {
		return true
	}

	if d.spellings[dir] == nil {
		d.spellings[dir] = d.namesIn(dir)
	}
	return d.spellings[dir][base]
}

func (d *disk) namesIn(dir string) map[string]bool {
	set := map[string]bool{}
	f, err := d.root.Open(dir)
	if err != nil {
		return set
	}
	defer f.Close()

	names, _ := f.Readdirnames(-1) // after an error, the missing names cause conflicts
	for _, name := range names {
		set[name] = true
	}
	return set
}

// openDir makes sure that a directory exists, and that its owner may change its entries.
func (d *disk) openDir(name string) error {
	if d.changedDirs[name] {
		return nil
	}

	info, err := d.lookUp(name)
	switch {
	case err != nil:
	case info == nil:
		err = d.makeDir(name)
	case !info.IsDir():
		err = notADirectory(name, info)
	case info.Mode()&0o200 == 0:
		d.finalModes[name] = info.Mode().Perm()
		d.root.Chmod(name, info.Mode()|0o200) // if this fails, so does the change that follows
	}
	if err != nil {
		return err
	}

	d.changedDirs[name] = true
	return nil
}

func (d *disk) makeDir(name string) error {
	if err := d.openDir(path.Dir(name)); err != nil {
		return err
	}

	d.made[name] = true
	return d.root.Mkdir(name, 0o777)
}

// moveIn renames a staged file to name, replacing any file that is there.
func (d *disk) moveIn(staged, name string) error {
	if err := d.openDir(path.Dir(name)); err != nil {
		return err
	}

	d.made[name] = true
	err := d.root.Rename(staged, name)
	if local.CrossesDisks(err) {
		return local.Move(filepath.Join(d.root.Name(), staged), filepath.Join(d.root.Name(), name))
	}
	return err
}

// remove removes a file, a link or an empty directory.
func (d *disk) remove(name string) error {
	if err := d.openDir(path.Dir(name)); err != nil {
		return err
	}
	if err := d.root.Remove(name); err != nil {
		return err
	}

	d.forget(name)
	return nil
}

// forget drops the cached state of an entry that was removed, and notes the time for lstat.
func (d *disk) forget(name string) {
	d.removedAt[fold(name)] = time.Now()

	delete(d.realDirs, name)
	delete(d.changedDirs, name)
	delete(d.finalModes, name)
	delete(d.finalTimes, name)
	delete(d.spellings[path.Dir(name)], path.Base(name))
}

// takeChangedDirs returns the paths of the directories that need a sync.
func (d *disk) takeChangedDirs() (dirs []string) {
	for name := range d.changedDirs {
		dirs = append(dirs, filepath.Join(d.root.Name(), name))
	}

	clear(d.changedDirs)
	return dirs
}

// restoreDirs sets the final times and modes. It ignores errors, because a directory may belong to another user.
func (d *disk) restoreDirs() {
	for name, t := range d.finalTimes {
		d.root.Chtimes(name, time.Time{}, t)
	}

	// Subdirectories come before their parent, because the parent's mode may forbid access to them.
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(d.finalModes))) {
		if info, err := d.root.Lstat(name); err == nil && info.IsDir() {
			d.root.Chmod(name, info.Mode()&^fs.ModePerm|d.finalModes[name])
		}
	}
}
