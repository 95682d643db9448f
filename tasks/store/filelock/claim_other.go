//go:build !linux

package filelock

import "os"

// TryClaim claims a file that is open for writing, or returns ErrLocked.
func TryClaim(f *os.File) error { return TryLock(f) }

// ReleaseClaim is Release for a claim.
func ReleaseClaim(f *os.File) { Release(f) }

// CheckClaim returns ErrLocked if the file is claimed. It has to lock the file itself, until f is closed.
func CheckClaim(f *os.File) error { return lock(f, shared|noWait) }
