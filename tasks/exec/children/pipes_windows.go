package children

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
)

// pollInterval is how often a pipe is polled. Windows cannot wait for data in a pipe without
// reading it.
const pollInterval = 10 * time.Millisecond

var peekNamedPipe = windows.NewLazySystemDLL("kernel32.dll").NewProc("PeekNamedPipe")

// openFramePipes creates the two pipes for an interpreter's frames. They are named pipes, because
// Node.js cannot use an inherited handle. The caller must close them, even after an error.
func openFramePipes() (framePipes, error) {
	prefix := `\\.\pipe\scagent-` + rand.Text()
	names := []string{prefix + "-calls", prefix + "-answers"}

	in, errIn := namedPipe(names[0])
	out, errOut := namedPipe(names[1])
	return framePipes{in: in, out: out, names: names}, errors.Join(errIn, errOut)
}

// namedPipe makes a pipe for one client on this host.
func namedPipe(name string) (*os.File, error) {
	const access = windows.PIPE_ACCESS_DUPLEX | windows.FILE_FLAG_FIRST_PIPE_INSTANCE

	path, err := windows.UTF16PtrFromString(name)
	if err != nil {
		return nil, err
	}

	h, err := windows.CreateNamedPipe(path, access, windows.PIPE_REJECT_REMOTE_CLIENTS, 1, relayBufferBytes, relayBufferBytes, 0, nil)
	if err != nil {
		return nil, os.NewSyscallError("CreateNamedPipe", err)
	}
	return os.NewFile(uintptr(h), name), nil
}

// awaitOpened waits until a process has opened its end of a pipe, or ctx ends.
func awaitOpened(ctx context.Context, pipe *os.File) {
	for ctx.Err() == nil {
		if _, err := available(pipe); err == nil {
			return
		}
		time.Sleep(pollInterval)
	}
}

// available returns the number of bytes in a pipe.
func available(pipe *os.File) (n uint32, err error) {
	raw, err := pipe.SyscallConn()
	if err != nil {
		return 0, err
	}

	closed := raw.Control(func(h uintptr) {
		if ok, _, failure := peekNamedPipe.Call(h, 0, 0, 0, uintptr(unsafe.Pointer(&n)), 0); ok == 0 {
			err = failure
		}
	})
	return n, errors.Join(closed, err)
}

// readNow reads from a pipe without waiting. It returns 0 and no error if the pipe is empty.
func readNow(pipe *os.File, b []byte) (int, error) {
	if n, err := available(pipe); n == 0 {
		return 0, err
	}
	return pipe.Read(b)
}

// whenReadable polls the pipe by calling read until it fails. read must not block, so it should use
// readNow.
func whenReadable(_ *os.File, read func() (int, error)) {
	for {
		n, err := read()
		if err != nil {
			return
		}
		if n == 0 {
			time.Sleep(pollInterval)
		}
	}
}
