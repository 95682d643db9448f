package blob

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// Stage moves a file into the store under a new random name, which looks like a hash. Another node
// can Download it, and computes its hash. The blob is held once, and removed when it is released.
// Stage copies and removes a file from another file system. The file must be a regular file, not a
// symbolic link.
//
// Stage does not hash the file, because the transfer would have to wait for that. The task may still
// write to the file: the receiver hashes the data that arrives.
func (s *Store) Stage(path string) (name string, size int64, err error) {
	st, err := os.Lstat(path)
	if err != nil {
		return "", 0, fmt.Errorf("blob store: %w", err)
	}
	if !st.Mode().IsRegular() {
		return "", 0, fmt.Errorf("blob store: %s is not a regular file", path)
	}

	return s.stage(st.Size(), func(to string) error { return moveFile(path, to) })
}

// moveFile renames a file, or copies and removes it if that fails.
func moveFile(from, to string) error {
	if err := os.Rename(from, to); err == nil {
		return nil
	}
	if err := copyFile(from, to); err != nil {
		os.Remove(to)
		return err
	}
	return os.Remove(from)
}

// StageBytes stores b as a staged blob, as Stage does with a file.
func (s *Store) StageBytes(b []byte) (name string, size int64, err error) {
	return s.stage(int64(len(b)), func(to string) error { return os.WriteFile(to, b, 0o600) })
}

// stage adds the file that create makes.
func (s *Store) stage(size int64, create func(path string) error) (string, int64, error) {
	if s.closed() {
		return "", 0, ErrClosed
	}

	var b [32]byte
	rand.Read(b[:])
	name := hex.EncodeToString(b[:])
	path := filepath.Join(s.dir, staged+name)

	err := s.makeFile(size, func() error {
		err := create(path)
		if err != nil {
			os.Remove(path)
		}
		return err
	})
	if err != nil {
		return "", 0, s.writeError(err)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.addStagedLocked(name, size).holds = 1
	return name, size, nil
}

func (s *Store) addStagedLocked(name string, size int64) *entry {
	path := filepath.Join(s.dir, staged+name)
	e := &entry{
		path:     path,
		size:     size,
		verified: true,
		staged:   true,
		marks:    sync.OnceValues(func() ([]byte, error) { return s.marksOf(path) }),
	}
	s.addLocked(name, e)
	return e
}

// loadStagedLocked adds a staged blob that a previous Store left. It has no hash that could reveal
// damage from a machine crash. So it is served only while it is held, and a caller may hold it
// again only if it had called Sync.
func (s *Store) loadStagedLocked(name string, f fs.DirEntry) error {
	st, err := f.Info()
	if err != nil {
		return err
	}

	e := s.addStagedLocked(name, st.Size())
	s.loadMarksLocked(name, e)
	s.startGraceLocked(name, e)
	e.since = time.Time{} // so that Release removes it at once
	return nil
}

func copyFile(from, to string) error {
	r, err := os.Open(from)
	if err != nil {
		return err
	}
	defer r.Close()

	w, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}

	_, err = io.Copy(w, r)
	return errors.Join(err, w.Close())
}
