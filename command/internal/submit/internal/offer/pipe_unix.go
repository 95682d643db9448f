//go:build unix

package offer

import (
	"context"
	"io"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// pipe is a pipe or a socket.
type pipe struct {
	f   *os.File
	raw syscall.RawConn

	// copyOut copies the data to p without waiting. It fails with EAGAIN if there is none.
	copyOut func(fd int, p []byte) (int, error)
}

// pipeOf returns nil unless f is a socket or, on Linux, a pipe.
func pipeOf(f *os.File, mode fs.FileMode) source {
	raw, err := f.SyscallConn()
	switch {
	case err != nil:
		return nil
	case mode&fs.ModeSocket != 0:
		return &pipe{f: f, raw: raw, copyOut: peekSocket}
	case mode&fs.ModeNamedPipe != 0 && peekPipe != nil:
		return &pipe{f: f, raw: raw, copyOut: peekPipe}
	}
	return nil
}

func peekSocket(fd int, p []byte) (int, error) {
	n, _, err := unix.Recvfrom(fd, p, unix.MSG_PEEK|unix.MSG_DONTWAIT)
	return n, err
}

func (s *pipe) peek(ctx context.Context, p []byte) (n int, err error) {
	for {
		s.raw.Control(func(fd uintptr) { n, err = s.copyOut(int(fd), p) })
		switch {
		case err == unix.EAGAIN, err == unix.EINTR:
			if err := s.await(ctx); err != nil {
				return 0, err
			}
		case err != nil:
			return 0, err
		case n == 0:
			return 0, io.EOF
		default:
			return n, nil
		}
	}
}

// await waits until the pipe has data or has ended. It leaves the descriptor blocking, because other
// programs share it.
func (s *pipe) await(ctx context.Context) error {
	// Closing this pipe ends the wait.
	ended, end, err := os.Pipe()
	if err != nil {
		return err
	}
	defer ended.Close()
	defer end.Close()
	defer context.AfterFunc(ctx, func() { end.Close() })()

	s.poll(-1, unix.PollFd{Fd: int32(ended.Fd()), Events: unix.POLLIN})
	return ctx.Err()
}

// poll reports whether the pipe or one of the others becomes readable in time.
func (s *pipe) poll(timeoutMillis int, others ...unix.PollFd) bool {
	var ready int
	s.raw.Control(func(fd uintptr) {
		ready, _ = unix.Poll(append(others, unix.PollFd{Fd: int32(fd), Events: unix.POLLIN}), timeoutMillis)
	})
	return ready > 0
}

func (s *pipe) consume(n int64) error {
	if !s.poll(0) { // another reader has taken the data, so a read would wait
		return nil
	}

	_, err := s.f.Read(make([]byte, n))
	return err
}
