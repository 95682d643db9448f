package sandbox

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// joinRights are the capabilities that order.join needs, as a mask.
const joinRights = 1<<unix.CAP_SYS_ADMIN | 1<<unix.CAP_SYS_CHROOT | 1<<unix.CAP_SETPCAP

// errnoStatus is added to an errno to form the exit status of a forked child that failed to become
// a helper process.
const errnoStatus = 128

// joinOwner starts a second helper process in the user namespace that owns the namespace owned, and
// waits for it. The second helper reads the next order from the socket.
//
// Only a single-threaded process can join a user namespace. A Go process is single-threaded only
// between fork and exec, where package syscall offers no setns(2).
func joinOwner(socket, owned *os.File) int {
	err := runInOwner(owned)
	if err == nil {
		return 0
	}

	// If the program has already started, the agent takes this answer as the report of its exit.
	a := failed(fmt.Errorf("join the user namespace: %w", err))
	if killed, ok := errors.AsType[killedError](err); ok {
		a.Status = killed.status
	}

	send(socket, a, nil)
	return failedStatus
}

// killedError says that a signal has killed the second helper process.
type killedError struct{ status syscall.WaitStatus }

func (e killedError) Error() string {
	return "the helper process was killed by " + unix.SignalName(e.status.Signal())
}

func runInOwner(owned *os.File) error {
	c, err := newJoiningChild(owned)
	if err != nil {
		return err
	}
	if _, err := unix.FcntlInt(socketFile, unix.F_SETFD, 0); err != nil {
		return err
	}

	// Go raises the limit on open files at startup. Exec restores the original limit, even when it
	// fails.
	syscall.Exec("", nil, nil)

	// The child is in the same process group, and passes the signals on.
	signal.Notify(make(chan os.Signal, 1), passedOn...)

	pid, err := c.start()
	if err != nil {
		return err
	}

	// Close this process's copies, so that the streams end when the program closes them.
	for _, stream := range []*os.File{os.Stdin, os.Stdout, os.Stderr} {
		stream.Close()
	}

	child, _ := os.FindProcess(int(pid)) // never fails on Unix
	state, err := child.Wait()
	if err != nil {
		return err
	}

	status := state.Sys().(syscall.WaitStatus)
	switch {
	case status.Signaled():
		return killedError{status}
	case status.ExitStatus() > errnoStatus:
		return syscall.Errno(status.ExitStatus() - errnoStatus)
	}
	return nil
}

// joiningChild has the arguments of the system calls between fork and exec. The child has no Go runtime, so it must
// neither allocate nor grow its stack.
type joiningChild struct {
	userNamespace uintptr
	header        unix.CapUserHeader
	rights        [2]unix.CapUserData
	path          *byte
	argv, env     **byte
	signals       forkSignals
}

func newJoiningChild(owned *os.File) (*joiningChild, error) {
	owner, err := unix.IoctlRetInt(int(owned.Fd()), unix.NS_GET_USERNS)
	if err != nil {
		return nil, err
	}

	// These calls can't fail, because the strings contain no NUL.
	path, _ := syscall.BytePtrFromString("/proc/self/exe")
	argv, _ := syscall.SlicePtrFromStrings(os.Args)
	env, _ := syscall.SlicePtrFromStrings(os.Environ())

	return &joiningChild{
		userNamespace: uintptr(owner),
		header:        unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3},
		rights:        [2]unix.CapUserData{{Effective: joinRights, Permitted: joinRights, Inheritable: joinRights}},
		path:          path,
		argv:          &argv[0],
		env:           &env[0],
	}, nil
}

// start starts the child with all signals blocked. The goroutine must be locked to its thread.
func (c *joiningChild) start() (pid uintptr, err error) {
	if errno := c.signals.block(); errno != 0 {
		return 0, os.NewSyscallError("rt_sigprocmask", errno)
	}
	defer c.signals.unblock()

	pid, errno := c.fork()
	if errno != 0 {
		return 0, errno
	}
	return pid, nil
}

// fork starts the child, and returns only in the parent.
//
//go:nosplit
//go:norace
func (c *joiningChild) fork() (pid uintptr, errno syscall.Errno) {
	if runtime.GOARCH == "s390x" { // its first two arguments are swapped
		pid, _, errno = syscall.RawSyscall6(unix.SYS_CLONE, 0, uintptr(unix.SIGCHLD), 0, 0, 0, 0)
	} else {
		pid, _, errno = syscall.RawSyscall6(unix.SYS_CLONE, uintptr(unix.SIGCHLD), 0, 0, 0, 0, 0)
	}
	if errno != 0 || pid != 0 {
		return pid, errno
	}

	c.signals.resetHandlers()
	c.signals.unblock()

	status := errnoStatus + uintptr(c.execute())
	for {
		syscall.RawSyscall6(unix.SYS_EXIT_GROUP, status, 0, 0, 0, 0, 0)
	}
}

// execute makes the child a helper process in the user namespace. It returns only with an error.
//
//go:nosplit
//go:norace
func (c *joiningChild) execute() (errno syscall.Errno) {
	_, _, errno = syscall.RawSyscall6(unix.SYS_SETNS, c.userNamespace, unix.CLONE_NEWUSER, 0, 0, 0, 0)
	if errno != 0 {
		return errno
	}

	// Only ambient capabilities outlast the exec, and these must be inheritable.
	_, _, errno = syscall.RawSyscall6(unix.SYS_CAPSET, uintptr(unsafe.Pointer(&c.header)), uintptr(unsafe.Pointer(&c.rights)), 0, 0, 0, 0)
	for right := uintptr(0); right < 32 && errno == 0; right++ {
		if uint32(joinRights)&(1<<right) != 0 {
			_, _, errno = syscall.RawSyscall6(unix.SYS_PRCTL, unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_RAISE, right, 0, 0, 0)
		}
	}
	if errno != 0 {
		return errno
	}

	_, _, errno = syscall.RawSyscall6(unix.SYS_EXECVE,
		uintptr(unsafe.Pointer(c.path)), uintptr(unsafe.Pointer(c.argv)), uintptr(unsafe.Pointer(c.env)), 0, 0, 0)
	return errno
}
