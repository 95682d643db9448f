package offer

import "golang.org/x/sys/unix"

// peekPipe uses tee(2), which copies from one pipe to another without consuming.
var peekPipe = func(fd int, p []byte) (int, error) {
	var ends [2]int
	if err := unix.Pipe2(ends[:], unix.O_CLOEXEC); err != nil {
		return 0, err
	}
	defer unix.Close(ends[0])
	defer unix.Close(ends[1])

	n, err := unix.Tee(fd, ends[1], len(p), unix.SPLICE_F_NONBLOCK)
	if err != nil || n == 0 {
		return 0, err
	}
	return unix.Read(ends[0], p[:n])
}
