package blob

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// A staged blob has no hash, and is usually downloaded within moments. Sync is called for one that
// must wait for its receiver, perhaps for days and through a restart. So Sync also saves the blob's
// marks, whose checksums reveal later damage.

func (s *Store) marksFile(name string) string { return filepath.Join(s.dir, marksOfStaged+name) }

// seal computes the marks of a staged blob, and writes them to a file. If that fails, as on a full disk, the blob is still
// worth keeping.
func (s *Store) seal(name string, e *entry) {
	s.mu.Lock()
	compute := e.marks
	sealed := e.sealed
	s.mu.Unlock()
	if sealed {
		return
	}

	marks, err := compute()
	if err != nil {
		return
	}

	path := s.marksFile(name)
	err = os.WriteFile(path, marks, 0o600)
	if err == nil {
		err = syncPath(path)
	}

	s.mu.Lock()
	e.sealed = true
	removed := s.blobs[name] != e
	s.mu.Unlock()

	if err != nil || removed {
		os.Remove(path)
	}
}

// loadMarksLocked loads the marks that a previous Store saved for a staged blob, if there are any.
func (s *Store) loadMarksLocked(name string, e *entry) {
	marks, err := os.ReadFile(s.marksFile(name))
	isWhole := len(marks) > 0 && len(marks)%markBytes == 0
	if err != nil || !isWhole {
		return
	}

	e.marks = func() ([]byte, error) { return marks, nil }
	e.sealed = true
}

// removeOrphanedMarks removes the marks of a staged blob that is gone.
func (s *Store) removeOrphanedMarks(name string) error {
	if _, err := os.Lstat(filepath.Join(s.dir, staged+name)); errors.Is(err, fs.ErrNotExist) {
		return os.Remove(s.marksFile(name))
	}
	return nil
}

// verifyStaged compares a staged blob with its checksum, if Sync has recorded one.
func (s *Store) verifyStaged(name string, e *entry, f *os.File, trust time.Duration) error {
	s.mu.Lock()
	sealed := e.sealed
	s.mu.Unlock()

	if !sealed || trust == trustOfSender { // the receiver compares the checksum
		return nil
	}
	return s.checkSum(name, e, f)
}
