package shipped

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// takeStreams moves the pipes to the worker off standard input and output, so that functions and
// their child processes cannot disturb them, and returns the pipes. Afterwards, standard input is
// empty, and standard output goes to standard error.
func takeStreams() (in, out *os.File, err error) {
	inFD, errIn := unix.FcntlInt(uintptr(unix.Stdin), unix.F_DUPFD_CLOEXEC, 0)
	outFD, errOut := unix.FcntlInt(uintptr(unix.Stdout), unix.F_DUPFD_CLOEXEC, 0)

	null, errNull := os.Open(os.DevNull)
	errStdin := unix.Dup2(int(null.Fd()), unix.Stdin)
	errStdout := unix.Dup2(unix.Stderr, unix.Stdout)
	errClose := null.Close()

	err = errors.Join(errIn, errOut, errNull, errStdin, errStdout, errClose)
	return os.NewFile(uintptr(inFD), "calls"), os.NewFile(uintptr(outFD), "results"), err
}
