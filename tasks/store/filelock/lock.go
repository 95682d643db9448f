package filelock

import (
	"errors"
	"os"
)

// ErrLocked is the error for a lock that is held through another open file. Its text follows the name of the file.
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
