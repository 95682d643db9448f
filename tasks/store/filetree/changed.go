package filetree

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime"
	"syscall"
)

// WrittenSince reports whether an open file's size or modification time differs from the values in
// before.
func WrittenSince(f *os.File, before fs.FileInfo) bool {
	now, err := f.Stat()
	return err == nil && (now.Size() != before.Size() || !now.ModTime().Equal(before.ModTime()))
}

// ChangedText returns the warning about a file that was written while it was read.
func ChangedText(file string) string {
	return file + " changed while it was being read, so the task may get a mix of old and new contents; hint: upload a copy that nothing is writing to"
}

// StatBefore returns os.Stat(name), in a form that can be passed to CheckInPlace later.
func StatBefore(name string) (fs.FileInfo, error) {
	st, err := os.Stat(name)
	if err == nil && st.IsDir() {
		os.SameFile(st, st) // on Windows, the first comparison looks up the identity by path
	}
	return st, err
}

// CheckInPlace returns an error if the directory that was at dir before has been moved, replaced or deleted. Call it after reading
// the directory's entries by path: otherwise the remaining ones would have looked removed, or come from the replacement.
// Inode numbers can change while a directory is closed, so in that case call it only if an entry is missing or was replaced.
func CheckInPlace(dir string, before fs.FileInfo) error {
	now, err := os.Stat(dir)
	if err == nil && os.SameFile(before, now) {
		if err = tryListing(dir); err == nil {
			return nil
		}
	}

	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s was moved or deleted while it was being read; hint: leave it in place until the upload has finished", dir)
	}
	return err
}

// tryListing tries to read an entry of dir. That fails for a deleted working directory, which
// os.Stat still finds.
func tryListing(dir string) error {
	f, err := openDir(dir)
	if err != nil {
		return err
	}
	defer f.Close()

	if _, err := f.Readdirnames(1); err != io.EOF {
		return err
	}
	return nil
}

// pin keeps a directory open until release is called, so that its inode number identifies it. Otherwise overlayfs and FUSE may
// renumber it, and a new directory may reuse the number. On Windows, an open directory could not be renamed.
func pin(dir string) (release func()) {
	if runtime.GOOS != "windows" {
		if f, err := openDir(dir); err == nil {
			return func() { f.Close() }
		}
	}
	return func() {}
}

// openDir opens a directory for reading. It doesn't block if a named pipe has replaced the
// directory.
func openDir(dir string) (*os.File, error) {
	return os.OpenFile(dir, os.O_RDONLY|syscall.O_NONBLOCK, 0)
}
