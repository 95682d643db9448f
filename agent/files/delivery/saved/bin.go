// Package saved keeps the files that deliveries have removed or replaced. It is not part of the stable API.
//
// They lie in scagent/projects/removed in the user's cache directory, in a bin for each submission. Beside that directory,
// removed-results has a list for each bin: the quoted names of the files that a job had made. These are deleted first.
package saved

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/agent/files/delivery/local"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/fsutil"
	"github.com/scagent/scagent/tasks/store/tree"
)

// Bin has the saved files of one job, under their names in its directory.
type Bin struct {
	top    string
	name   string
	dir    string // empty: it is not needed yet
	isUsed bool

	deletedBins tree.NameList // see TakeNotes
	uncounted   int64         // bytes since the last prune
}

// NewBin returns the bin for the results that a job of some time brings to a directory. It makes no file yet.
func NewBin(top string, sentAt time.Time) *Bin {
	if absolute, err := filepath.Abs(top); err == nil {
		top = absolute
	}

	base := strings.Trim(filepath.Base(top), `/\`)
	return &Bin{top: top, name: fmt.Sprintf("%s-%.50s", sentAt.UTC().Format("20060102-150405.000"), base)}
}

const binsName = "removed"

// binsDir returns the directory of all bins. top is as for projectdir.CacheDir.
func binsDir(top string) string { return filepath.Join(projectdir.CacheDir(top), binsName) }

// Dir returns the path of the bin.
func (b *Bin) Dir() string {
	if b.dir == "" {
		b.dir = filepath.Join(binsDir(b.top), b.name)
	}
	return b.dir
}

// IsUsed reports whether this value has saved a file.
func (b *Bin) IsUsed() bool { return b.isUsed }

// Take moves a file, link or repository to the bin. name is a local path. isResult says that a job has made the file.
func (b *Bin) Take(file, name string, isResult bool) error {
	info, err := os.Lstat(file)
	if err != nil {
		return err
	}

	to, err := b.moveIn(file, name)
	if fsutil.NoSpace(err) && b.free(info.Size()) > 0 { // the bin is on another disk
		to, err = b.moveIn(file, name)
	}
	if err != nil {
		return err
	}

	if isResult {
		b.listResult(to)
	}
	os.Chtimes(b.dir, time.Time{}, time.Now()) // its seven days begin again

	b.uncounted += info.Size()
	if !b.isUsed || b.uncounted > pruneEveryBytes {
		b.uncounted = 0
		b.prune()
	}
	b.isUsed = true
	return nil
}

func (b *Bin) moveIn(file, name string) (to string, err error) {
	if to, err = b.freePath(name); err != nil {
		return "", err
	}
	return to, local.Move(file, to)
}

// listResult ignores errors, because a file without a line only stays longer.
func (b *Bin) listResult(path string) {
	name, _ := filepath.Rel(b.dir, path)
	ledger.AppendLines(resultListOf(b.dir), strconv.Quote(name)+"\n", false)
}

// freePath returns the path for a name, and makes the directories above it. An earlier version may have taken the name.
func (b *Bin) freePath(name string) (string, error) {
	if err := os.MkdirAll(b.Dir(), 0o700); err != nil {
		return "", err
	}

	if !b.isFree(name) {
		name = filepath.Join("again-"+rand.Text(), name)
	}
	to := filepath.Join(b.dir, name)
	return to, os.MkdirAll(filepath.Dir(to), 0o777)
}

// isFree reports whether no saved file or link has a name, or that of a directory above it.
func (b *Bin) isFree(name string) bool {
	for dir := filepath.Dir(name); dir != "."; dir = filepath.Dir(dir) {
		if info, err := os.Lstat(filepath.Join(b.dir, dir)); err == nil && !info.IsDir() {
			return false
		}
	}

	_, err := os.Lstat(filepath.Join(b.dir, name))
	return errors.Is(err, fs.ErrNotExist)
}

// TakeOrRename is Take for a file that must give way, and may lie anywhere. If the bin cannot take it, it gets another name in
// its own directory, which is returned. So does an open file on another disk, because a copy would not get the later writes.
func (b *Bin) TakeOrRename(file string, isOpen bool) (renamed string, _ error) {
	if !isOpen || b.sharesDiskWith(filepath.Dir(file)) {
		if err := b.Take(file, b.nameOf(file), false); err == nil {
			return "", nil
		}
	}

	dir, name := filepath.Split(file)
	renamed = fmt.Sprintf("%s%.50s.old-%.6s", dir, name, rand.Text())
	return renamed, os.Rename(file, renamed)
}

// nameOf returns the name in the bin for a path.
func (b *Bin) nameOf(path string) string {
	path, _ = filepath.Abs(path) // without a current directory, the file cannot be moved either
	if below, err := filepath.Rel(b.top, path); err == nil && filepath.IsLocal(below) {
		return below
	}
	return strings.TrimLeft(path[len(filepath.VolumeName(path)):], `/\`)
}

func (b *Bin) sharesDiskWith(dir string) bool {
	cache, errCache := os.Stat(filepath.Dir(filepath.Dir(b.Dir())))
	info, err := os.Stat(dir)
	return errCache == nil && err == nil && changes.StampOf(cache).Device == changes.StampOf(info).Device
}
