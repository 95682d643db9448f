package frozen

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/tasks/store/filelock"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// version changes with the format of the state, the index or the catalogs.
const version = 1

const (
	// keepTime is how long a section is kept after its last use.
	keepTime = 30 * 24 * time.Hour
	// lockPause is the time between two tries to lock the store.
	lockPause = 50 * time.Millisecond
)

// Store is the directory of frozen sections, locked for use by this command.
type Store struct {
	dir  string
	lock *os.File
}

// Open locks the store in dir, creating the directory if necessary. If another command holds the
// lock, Open calls waiting, unless it is nil, and blocks until the lock is free or ctx ends.
func Open(ctx context.Context, dir string, waiting func()) (*Store, error) {
	s, err := TryOpen(dir)
	if errors.Is(err, filelock.ErrLocked) && waiting != nil {
		waiting()
	}

	for errors.Is(err, filelock.ErrLocked) {
		if !wake.Wait(ctx, time.After(lockPause)) {
			return nil, context.Cause(ctx)
		}
		s, err = TryOpen(dir)
	}
	return s, err
}

// TryOpen is like Open, but returns filelock.ErrLocked instead of waiting.
func TryOpen(dir string) (*Store, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}

	lock, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := filelock.TryLock(lock); err != nil {
		lock.Close()
		return nil, err
	}
	return &Store{dir: dir, lock: lock}, nil
}

// Close unlocks the store. Another command may then remove the packs.
func (s *Store) Close() { filelock.Release(s.lock) }

// state describes the frozen copy of a section.
type state struct {
	Version     int             `json:"version"`
	Fingerprint string          `json:"fingerprint"` // empty if the stamps were too new to rely on
	Digest      string          `json:"digest"`      // the result of update.digest
	Section     catalog.Section `json:"part"`
}

// sectionDir is the directory of a section.
type sectionDir string

func sectionDirOf(store, path string) sectionDir {
	key := sha256.Sum256([]byte(path))
	return sectionDir(filepath.Join(store, fmt.Sprintf("%x", key[:12])))
}

func (d sectionDir) file(name string) string { return filepath.Join(string(d), name) }

// readState returns the section's state, or nil if it is unreadable, has another version, or refers to
// a missing pack.
func (d sectionDir) readState() *state {
	var st state
	b, _ := os.ReadFile(d.file("state")) // after an error, Unmarshal fails
	if err := json.Unmarshal(b, &st); err != nil || st.Version != version {
		return nil
	}

	for _, pack := range st.Section.Packs {
		if !d.has(pack) {
			return nil
		}
	}
	return &st
}

func (d sectionDir) has(pack catalog.Pack) bool {
	info, err := os.Stat(d.file(pack.Hash))
	return err == nil && info.Size() == pack.Size
}

func (d sectionDir) writeState(st *state) error {
	b, err := json.Marshal(st)
	if err != nil {
		return err
	}
	return d.write("state", b)
}

func (d sectionDir) write(name string, b []byte) error {
	return fsutil.WriteAtomically(d.file(name), b, fsutil.WriteOptions{})
}

// removeOthers removes every file except the state, the index and the given packs. It ignores
// errors, because the next update tries again.
func (d sectionDir) removeOthers(packs map[int]catalog.Pack) {
	needed := map[string]bool{"state": true, "index": true}
	for _, pack := range packs {
		needed[pack.Hash] = true
	}

	entries, _ := os.ReadDir(string(d))
	for _, e := range entries {
		if !needed[e.Name()] {
			os.Remove(d.file(e.Name()))
		}
	}
}

// Kept describes the stored copy of one section.
type Kept struct {
	Dir     string
	Path    string // the directory that was copied; empty if the copy is incomplete
	Bytes   int64
	LastUse time.Time
}

// List returns the sections that are stored in dir. It needs no lock.
func List(dir string) (sections []Kept) {
	entries, _ := os.ReadDir(dir) // an error means that there is no store
	for _, e := range entries {
		if e.IsDir() {
			sections = append(sections, sectionDir(filepath.Join(dir, e.Name())).describe())
		}
	}
	return sections
}

func (d sectionDir) describe() Kept {
	k := Kept{Dir: string(d)}
	if st := d.readState(); st != nil {
		k.Path = st.Section.Path
	}

	files, _ := os.ReadDir(string(d)) // an unreadable directory is treated as empty
	for _, f := range files {
		if info, err := f.Info(); err == nil {
			k.Bytes += info.Size()
			if info.ModTime().After(k.LastUse) {
				k.LastUse = info.ModTime()
			}
		}
	}
	return k
}

// removeUnused removes the sections that no snapshot has used for keepTime.
func (s *Store) removeUnused() {
	for _, k := range List(s.dir) {
		if time.Since(k.LastUse) > keepTime {
			os.RemoveAll(k.Dir) // the next snapshot tries again
		}
	}
}
