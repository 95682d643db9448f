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

// disk reaches the entries of a directory without following a link, and only by their exact names.
type disk struct {
	root *os.Root

	realDirs  map[string]bool            // that are known to be no links
	spellings map[string]map[string]bool // the entries of some directories
	made      map[string]bool            // a disk may store these names in another form
	removedAt map[string]time.Time       // by folded name

	changedDirs map[string]bool        // since takeChangedDirs
	finalModes  map[string]fs.FileMode // of directories, for restoreDirs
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

// blockedError says that another entry has the name of an entry, or of a directory above it.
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

// fold returns the same text for the spellings that some disks take for one name.
func fold(name string) string { return strings.ToUpper(norm.NFC.String(name)) }

func (d *disk) has(name string) bool {
	_, err := d.root.Lstat(name)
	return err == nil
}

// lookUp returns the state of an entry, or nil if its name is free.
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

// lstat waits while the kernel remembers a removed entry under another spelling, as it does for a second with FUSE.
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

// isSpelled reports whether an existing entry has exactly this name. It reads the directory only in doubt.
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

	names, _ := f.Readdirnames(-1) // a missing name causes a conflict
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
		d.root.Chmod(name, info.Mode()|0o200) // an error: the change fails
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

// moveIn gives a staged file a name, whose present file it replaces.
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

// removeDir removes an empty directory.
func (d *disk) removeDir(name string) error {
	if err := d.openDir(path.Dir(name)); err != nil {
		return err
	}
	if err := d.root.Remove(name); err != nil {
		return err
	}

	d.forget(name)
	return nil
}

// forget is called for an entry that is gone.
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

	// A directory comes after those in it, because its mode may forbid access to them.
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(d.finalModes))) {
		if info, err := d.root.Lstat(name); err == nil && info.IsDir() {
			d.root.Chmod(name, info.Mode()&^fs.ModePerm|d.finalModes[name])
		}
	}
}
