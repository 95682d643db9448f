package filelock

import (
	"errors"
	"os"
)

// ErrLocked means that the lock is held through another open file. Its text is meant to be printed
// after the file's name.
var ErrLocked = errors.New("is in use")

// TryLock takes an exclusive lock, or returns ErrLocked. On NFS the file must be open for writing.
func TryLock(f *os.File) error { return lock(f, exclusive|noWait) }

// Share waits for a shared lock.
func Share(f *os.File) error { return lock(f, shared) }

// Release ends a plain lock and closes the file. Closing alone would not end the lock while a child process that is
// being started has a copy of the descriptor.
func Release(f *os.File) {
	unlock(f)
	f.Close()
}
