package tree

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime"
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

// CheckInPlace returns an error if the directory that was at dir before has been moved, replaced or deleted. Call it after reading
// the directory's entries by path: otherwise the remaining ones would have looked removed, or come from the replacement.
// Inode numbers can change while a directory is closed, so in that case call it only if an entry is missing or has changed.
func CheckInPlace(dir string, before fs.FileInfo) error {
	now, err := statByListing(dir)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(before, now) {
		return fmt.Errorf("%s was moved or deleted while it was being read; leave it in place until the upload has finished", dir)
	}
	return err
}

// pin keeps a directory open until release is called, so that its inode number identifies it. Otherwise overlayfs and FUSE may
// renumber it, and a new directory may reuse the number. On Windows, an open directory could not be renamed.
func pin(dir string) (release func()) {
	if runtime.GOOS != "windows" {
		if f, err := os.Open(dir + "/."); err == nil {
			return func() { f.Close() }
		}
	}
	return func() {}
}

// statByListing is like os.Stat, but also fails for a working directory that was deleted, which can no longer be listed.
func statByListing(dir string) (fs.FileInfo, error) {
	f, err := os.Open(dir + "/.") // with the dot, opening a pipe fails and does not block
	if err != nil {
		return nil, err
	}
	defer f.Close()

	if _, err := f.Readdirnames(1); err != nil && err != io.EOF {
		return nil, err
	}
	return f.Stat()
}
