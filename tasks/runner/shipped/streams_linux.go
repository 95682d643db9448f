package shipped

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// takeStreams returns the pipes to the worker, and keeps functions and their processes away from them. Standard input is
// then empty, and standard output goes to standard error.
func takeStreams() (in, out *os.File, err error) {
	inFD, errIn := unix.FcntlInt(0, unix.F_DUPFD_CLOEXEC, 0)
	outFD, errOut := unix.FcntlInt(1, unix.F_DUPFD_CLOEXEC, 0)
	null, errNull := os.Open(os.DevNull)
	err = errors.Join(errIn, errOut, errNull, unix.Dup2(int(null.Fd()), 0), unix.Dup2(2, 1), null.Close())
	return os.NewFile(uintptr(inFD), "calls"), os.NewFile(uintptr(outFD), "results"), err
}
