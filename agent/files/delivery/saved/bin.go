// Package saved keeps backups of the local files that deliveries have removed or replaced.
//
// The backups are in scagent/projects/removed in the user's cache directory, with one subdirectory,
// called a bin, for each submitted job. The sibling directory removed-results has a list for each
// bin, with the quoted names of the files that were themselves results of a job. These are deleted
// first when space is needed.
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
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// Bin holds the backups of the files that one job has removed or replaced. Each file keeps its
// relative path inside the bin's directory.
type Bin struct {
	top    string
	name   string
	dir    string // computed by Dir on first use
	isUsed bool

	deletedBins filetree.NameList // bins deleted early, which TakeNotes hasn't reported yet
	uncounted   int64             // bytes added since the last prune
}

// NewBin returns the bin for the job that was submitted at sentAt and writes its results to the
// directory top. It doesn't create the bin on disk yet.
func NewBin(top string, sentAt time.Time) *Bin {
	if absolute, err := filepath.Abs(top); err == nil {
		top = absolute
	}

	base := strings.Trim(filepath.Base(top), `/\`)
	return &Bin{top: top, name: fmt.Sprintf("%s-%.50s", sentAt.UTC().Format("20060102-150405.000"), base)}
}

const binsName = "removed"

// binsDir returns the directory that contains all bins. It is inside the project at top only if the
// user has no cache directory.
func binsDir(top string) string { return filepath.Join(projectdir.CacheDir(top), binsName) }

// Dir returns the path of the bin.
func (b *Bin) Dir() string {
	if b.dir == "" {
		b.dir = filepath.Join(binsDir(b.top), b.name)
	}
	return b.dir
}

// IsUsed reports whether a file has been saved through b.
func (b *Bin) IsUsed() bool { return b.isUsed }

// Take moves a file, link or repository into the bin, under the relative path name. isResult says
// that a job produced the file, so it is among the first to be deleted when space is needed.
func (b *Bin) Take(file, name string, isResult bool) error {
	info, err := os.Lstat(file)
	if err != nil {
		return err
	}

	to, err := b.moveIn(file, name)
	if fsutil.NoSpace(err) && b.free(info.Size()) > 0 { // possible if the bin is on another disk
		to, err = b.moveIn(file, name)
	}
	if err != nil {
		return err
	}

	if isResult {
		b.listResult(to)
	}
	os.Chtimes(b.dir, time.Time{}, time.Now()) // restart the bin's seven-day retention period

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

// listResult adds path to the bin's list of job results. It ignores errors, because an unlisted
// file is merely kept longer.
func (b *Bin) listResult(path string) {
	name, _ := filepath.Rel(b.dir, path)
	ledger.AppendLines(resultListOf(b.dir), strconv.Quote(name)+"\n", false)
}

// freePath returns an unused path in the bin for name, and creates its parent directories. If an
// earlier backup has the name, the path is in a new subdirectory.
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

// isFree reports whether name is unused in the bin, and no saved file or link is in the way of its
// parent directories.
func (b *Bin) isFree(name string) bool {
	for dir := filepath.Dir(name); dir != "."; dir = filepath.Dir(dir) {
		if info, err := os.Lstat(filepath.Join(b.dir, dir)); err == nil && !info.IsDir() {
			return false
		}
	}

	_, err := os.Lstat(filepath.Join(b.dir, name))
	return errors.Is(err, fs.ErrNotExist)
}

// TakeOrRename moves a file out of the way, normally into the bin. The file need not be below the
// bin's top directory. If the bin can't take it, the file is renamed within its own directory, and
// the new path is returned. An open file on a different disk from the bin is always renamed,
// because a copy would miss later writes.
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

// nameOf returns the relative path under which the file at path is stored in the bin.
func (b *Bin) nameOf(path string) string {
	path, _ = filepath.Abs(path) // if this fails, the file can't be moved either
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
