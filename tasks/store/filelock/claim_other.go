//go:build !linux

package filelock

import "os"

// TryClaim claims a file that is open for writing, or returns ErrLocked.
func TryClaim(f *os.File) error { return TryLock(f) }

// ReleaseClaim ends a claim and closes the file.
func ReleaseClaim(f *os.File) { Release(f) }

// CheckClaim returns ErrLocked if the file is claimed. On this system, the check takes a shared
// lock, which lasts until f is closed.
func CheckClaim(f *os.File) error { return lock(f, shared|noWait) }
