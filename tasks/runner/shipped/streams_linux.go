package shipped

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// takeStreams returns the pipes to the worker, and keeps functions and their processes away from them. Standard input is
// then empty, and standard output goes to standard error.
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
