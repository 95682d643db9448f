package blob

import (
	"fmt"
	"os"
	"runtime"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

// Sync writes a blob to disk, so that it survives a crash of the machine. A second call does not wait for the disk.
func (s *Store) Sync(hash string) error {
	e := s.lookup(hash)
	if e == nil {
		return notFound(hash)
	}

	if err := s.syncEntry(hash, e); err != nil {
		return fmt.Errorf("blob %s: %w", hash, err)
	}
	return nil
}

func (s *Store) syncEntry(hash string, e *entry) error {
	if e.isSynced.Load() {
		_, err := os.Lstat(e.path) // a user may have deleted it
		return err
	}

	if err := s.syncFile(e.path); err != nil {
		return err
	}
	if e.staged {
		s.seal(hash, e)
	}
	if err := fsutil.SyncDir(s.dir); err != nil { // the directory has the name of the file
		return err
	}

	e.isSynced.Store(true)
	return nil
}

func syncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}

	err = f.Sync()
	f.Close()
	if err != nil && runtime.GOOS == "windows" {
		return nil // Windows cannot sync a file that is open for reading
	}
	return err
}
