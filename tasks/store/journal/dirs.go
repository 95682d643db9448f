package journal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

// MakeDirs creates a directory and its missing parents with mode 0700. It syncs the parent of each
// new directory, because a power cut could otherwise lose the directory along with files that were
// synced.
func MakeDirs(dir string) error { return makeDirs(dir, fsutil.SyncDir) }

func makeDirs(dir string, sync func(dir string) error) error {
	parent := filepath.Dir(dir)
	_, err := os.Stat(dir)
	if !errors.Is(err, fs.ErrNotExist) || parent == dir {
		return os.MkdirAll(dir, 0o700) // fails if a file is in the directory's place
	}

	if err := makeDirs(parent, sync); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return sync(parent)
}
