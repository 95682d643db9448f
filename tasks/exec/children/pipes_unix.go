//go:build unix

package children

import (
	"context"
	"errors"
	"io"
	"os"
	"strconv"
	"syscall"

	"github.com/scagent/scagent/tasks/exec/process"
)

// openFramePipes creates the two pipes for an interpreter's frames. The caller must close them,
// even after an error.
func openFramePipes() (framePipes, error) {
	theirIn, in, errIn := os.Pipe()
	out, theirOut, errOut := os.Pipe()

	return framePipes{
		in:     in,
		out:    out,
		theirs: []*os.File{theirIn, theirOut},
		names:  []string{strconv.Itoa(process.FirstExtraFile), strconv.Itoa(process.FirstExtraFile + 1)},
	}, errors.Join(errIn, errOut)
}

// awaitOpened returns at once, because a process inherits its pipes.
func awaitOpened(context.Context, *os.File) {}

// readNow reads from a pipe without waiting. It returns 0 and no error if the pipe is empty.
func readNow(pipe *os.File, b []byte) (n int, err error) {
	raw, err := pipe.SyscallConn()
	if err != nil {
		return 0, err
	}
	if closed := raw.Control(func(fd uintptr) { n, err = syscall.Read(int(fd), b) }); closed != nil {
		return 0, closed
	}

	switch {
	case err == syscall.EAGAIN:
		return 0, nil
	case n <= 0:
		return 0, io.EOF
	}
	return n, nil
}

// whenReadable calls read whenever the pipe has data, until read fails or the pipe is closed. read
// must not block, so it should use readNow.
func whenReadable(pipe *os.File, read func() (int, error)) {
	raw, err := pipe.SyscallConn()
	if err != nil {
		return
	}

	raw.Read(func(uintptr) (done bool) {
		for {
			if n, err := read(); n == 0 {
				return err != nil
			}
		}
	})
}
