package fsutil

import (
	"errors"
	"io/fs"
)

// SyncDir makes the names in a directory durable. It does nothing if the file system cannot sync directories, or if
// this user may not read the directory.
func SyncDir(dir string) error {
	err := SyncDirStrict(dir)
	if errors.Is(err, fs.ErrPermission) {
		return nil
	}
	return err
}
