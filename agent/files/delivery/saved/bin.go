// Package saved keeps the files that deliveries have removed or replaced. It is not part of the stable API.
//
// They lie in scagent/projects/removed in the user's cache directory, in a bin for each submission.
package saved

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/files/delivery/local"
	"github.com/scagent/scagent/agent/files/projectdir"
)

// Bin has the saved files of one job, under their names in its directory.
type Bin struct {
	top    string
	name   string
	dir    string // empty: it is not needed yet
	isUsed bool

	uncounted int64 // bytes since the last prune
}

// NewBin returns the bin for the results that a job of some time brings to a directory. It makes no file yet.
func NewBin(top string, sentAt time.Time) *Bin {
	base := strings.Trim(filepath.Base(top), `/\`)
	return &Bin{top: top, name: fmt.Sprintf("%s-%.50s", sentAt.UTC().Format("20060102-150405.000"), base)}
}

// binsDir returns the directory of all bins. top is as for projectdir.CacheDir.
func binsDir(top string) string { return filepath.Join(projectdir.CacheDir(top), "removed") }

// Dir returns the path of the bin.
func (b *Bin) Dir() string {
	if b.dir == "" {
		b.dir = filepath.Join(binsDir(b.top), b.name)
	}
	return b.dir
}

// IsUsed reports whether this value has saved a file.
func (b *Bin) IsUsed() bool { return b.isUsed }

// Take moves a file or link to the bin. name is a local path.
func (b *Bin) Take(file, name string) error {
	info, err := os.Lstat(file)
	if err != nil {
		return err
	}

	to, err := b.freePath(name)
	if err != nil {
		return err
	}
	if err := local.Move(file, to); err != nil {
		return err
	}
	os.Chtimes(b.dir, time.Time{}, time.Now()) // its seven days begin again

	b.uncounted += info.Size()
	if !b.isUsed || b.uncounted > maxBytes/100 {
		b.uncounted = 0
		b.prune()
	}
	b.isUsed = true
	return nil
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
