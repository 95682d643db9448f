//go:build linux

package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/scagent/scagent/tasks/store/filelock"
)

const (
	dirPrefix = "scagent-chaos-"
	lockName  = "lock"
	keptName  = "kept" // marks a directory that later runs must not remove
)

// Dir is the directory of a run. All users can enter it, because tasks run as other users.
type Dir struct {
	Path string
	lock *os.File
}

// NewDir creates a directory, and removes those of runs that were killed.
func NewDir() (*Dir, error) {
	removeStale()
	path, err := os.MkdirTemp("", dirPrefix)
	if err != nil {
		return nil, err
	}
	d := &Dir{Path: path}
	lock := filepath.Join(path, lockName)
	if d.lock, err = os.Create(lock + ".new"); err == nil {
		err = filelock.TryLock(d.lock)
	}
	if err == nil {
		err = os.Chmod(path, 0o755)
	}
	if err == nil {
		err = os.Rename(lock+".new", lock) // the lock gets its name only when it is held
	}
	if err != nil {
		d.Remove()
		return nil, fmt.Errorf("make the directory of the run: %w", err)
	}
	return d, nil
}

// Keep leaves the directory for inspection. It must be removed by hand.
func (d *Dir) Keep() error {
	err := os.WriteFile(filepath.Join(d.Path, keptName), nil, 0o644)
	d.lock.Close()
	return err
}

// Remove removes the directory.
func (d *Dir) Remove() error {
	err := os.RemoveAll(d.Path)
	if d.lock != nil {
		d.lock.Close() // only now, so that no other run removes it too
	}
	return err
}

// removeStale removes the directories whose lock is free, unless they are marked as kept.
func removeStale() {
	paths, _ := filepath.Glob(filepath.Join(os.TempDir(), dirPrefix+"*"))
	for _, path := range paths {
		lock, err := os.Open(filepath.Join(path, lockName))
		if err != nil {
			fi, gone := os.Stat(path)
			if errors.Is(err, os.ErrNotExist) && gone == nil && time.Since(fi.ModTime()) > time.Minute { // a newer one may get its lock soon
				os.RemoveAll(path)
			}
			continue
		}
		if err := filelock.TryLock(lock); err == nil {
			if _, err := os.Stat(filepath.Join(path, keptName)); err != nil { // its run may have marked it a moment ago
				os.RemoveAll(path)
			}
		}
		lock.Close()
	}
}
