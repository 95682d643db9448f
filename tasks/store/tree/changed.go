package tree

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// WrittenSince reports whether an open file has another size or time of modification than before.
func WrittenSince(f *os.File, before fs.FileInfo) bool {
	now, err := f.Stat()
	return err == nil && (now.Size() != before.Size() || !now.ModTime().Equal(before.ModTime()))
}

// ChangedText returns the warning about a file that was written while it was read.
func ChangedText(file string) string {
	return file + " changed while it was read, so the task may get a mix of old and new contents; send a copy that nothing writes to"
}

// CheckStillExists returns an error if a directory that was being read is gone. Callers that skip removed entries need this check,
// because moving the directory makes all its remaining entries look removed.
func CheckStillExists(dir string) error {
	_, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s was moved or deleted while it was being read; leave it in place until the upload has finished", dir)
	}
	return err
}
