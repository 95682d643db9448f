package laidout

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// cloneFile makes an empty file share the blocks of another. Only tests replace it.
var cloneFile = func(to, from *os.File) error { return unix.IoctlFileClone(int(to.Fd()), int(from.Fd())) }

// cloneWritten clones a file that is open only for writing, by reopening it for reading.
func cloneWritten(to, written *os.File) error {
	from, err := os.Open(fmt.Sprint("/proc/self/fd/", written.Fd()))
	if err != nil {
		return err
	}
	defer from.Close()

	return cloneFile(to, from)
}

func isCloneUnsupported(err error) bool {
	return errors.Is(err, errors.ErrUnsupported) || errors.Is(err, unix.EXDEV) || errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOTTY)
}
