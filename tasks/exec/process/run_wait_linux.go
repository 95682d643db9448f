package process

import (
	"os"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// exitsWithin waits up to d for a process to exit, and reports whether it did. Before Linux 5.3 it
// returns false at once.
//
// The wait is a raw system call that Go's scheduler doesn't see, so d must be short. With a normal
// call, the scheduler would hand the processor to another thread and back, and poll the call every
// 20 µs. That costs a fifth of a short program's running time.
func exitsWithin(pid int, d time.Duration) bool {
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd)

	exit := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	left := unix.NsecToTimespec(int64(d)) // the kernel counts it down
	uninterrupted(func() error {
		_, _, err := unix.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&exit[0])), 1, uintptr(unsafe.Pointer(&left)), 0, 0, 0)
		return err
	})
	return exit[0].Revents != 0
}

// blockingPipe creates a pipe that isn't registered with Go's poller.
func blockingPipe() (ends [2]int, err error) {
	err = unix.Pipe2(ends[:], unix.O_CLOEXEC)
	return ends, err
}

// waitExit returns when a process has exited. It does not reap the process, so that the ids of
// the process and of its group are not reused yet.
func waitExit(pid int) {
	pollExit(pid)
	uninterrupted(func() error { return unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOWAIT, nil) })
}

// pollExit waits in Go's poller until a child process has exited. It returns at once before Linux 5.3, or if no file can be opened.
//
// A blocking system call would take a thread for each busy slot, and the scheduler would watch each such call for 10 ms.
func pollExit(pid int) {
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return
	}

	unix.SetNonblock(fd, true) // if this fails, so does Read below
	f := os.NewFile(uintptr(fd), "pidfd")
	defer f.Close()

	conn, err := f.SyscallConn()
	if err != nil {
		return
	}

	conn.Read(func(uintptr) (isDone bool) {
		var info unix.Siginfo
		err := unix.Waitid(unix.P_PID, pid, &info, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil)
		return err != nil || info.Signo != 0
	})
}
