package sandbox

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
)

// HostDir is a directory on the host that is mounted in an image. It is read-only, as are the
// mounts below it. Only mounts that exist when the program starts are included, so an automounter
// cannot add any later.
type HostDir struct {
	// Name stands for the directory in messages.
	Name string
	// Source is its path on the host. A link anywhere in it is an error, so a path that the caller has
	// checked cannot lead elsewhere later. The task's user must be able to reach it.
	Source string
	// Target is its path in the image. Links to directories of the image are followed. Other links and files
	// on the way are replaced by directories.
	Target string
}

// HostDirError says why a HostDir cannot be mounted.
type HostDirError struct {
	Name   string
	Reason string
	Errno  syscall.Errno // may be 0
}

// Error returns the name and the reason.
func (e *HostDirError) Error() string {
	return fmt.Sprintf("can't mount %.200s: %s", e.Name, e.Reason)
}

// Unwrap returns the error of the system.
func (e *HostDirError) Unwrap() error { return e.Errno }

// Failure wraps err, from a step in mounting d, in a HostDirError.
func (d *HostDir) Failure(err error) *HostDirError {
	e := &HostDirError{Name: d.Name, Reason: err.Error()}
	errors.As(err, &e.Errno)
	return e
}

// ExplainSource rewords an error from looking up HostDir.Source as a message for the submitter.
// Errors that it doesn't recognize are returned unchanged.
func ExplainSource(err error) error {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return errors.New("no such directory on this worker")
	case errors.Is(err, syscall.ENOTDIR):
		return errors.New("it isn't a directory; hint: mount the directory that contains the file")
	case errors.Is(err, fs.ErrPermission):
		return errors.New("permission denied; hint: give the user that runs tasks in images access to it and its parent directories")
	}
	return err
}
