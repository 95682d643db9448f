package filelock

import (
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// TryClaim claims a file that is open for writing, or returns ErrLocked.
func TryClaim(f *os.File) error {
	err := unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, wholeFile(unix.F_WRLCK))
	if errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EACCES) {
		return ErrLocked
	}
	return err
}

// ReleaseClaim ends a claim and closes the file.
func ReleaseClaim(f *os.File) {
	unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, wholeFile(unix.F_UNLCK))
	f.Close()
}

// CheckClaim returns ErrLocked if the file is claimed.
func CheckClaim(f *os.File) error {
	l := wholeFile(unix.F_WRLCK)
	err := unix.FcntlFlock(f.Fd(), unix.F_OFD_GETLK, l)
	if err == nil && l.Type != unix.F_UNLCK {
		return ErrLocked
	}
	return err
}

func wholeFile(lockType int16) *unix.Flock_t {
	return &unix.Flock_t{Type: lockType, Whence: io.SeekStart}
}
