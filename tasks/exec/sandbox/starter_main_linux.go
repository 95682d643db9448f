package sandbox

import (
	"os"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// This file is the code that runs inside a starter process.

// starterVariable is the environment variable that makes a helper process act as a starter, rather
// than serve a single program.
const starterVariable = "SCAGENT_STARTER"

// starterIdleTime is how long a starter waits for its next order before it exits.
const starterIdleTime = 30 * time.Second

// goAhead is the byte by which the agent lets a program begin.
const goAhead = 1

// closedFile stands for a gap in syscall.ProcAttr.Files.
const closedFile = ^uintptr(0)

// startOrder asks a starter to start a program. The program's open files are attached to the
// message, followed by its cgroup if it has one.
type startOrder struct {
	Order   order
	IsOpen  []bool // by descriptor number: whether a file is attached for it
	Setpgid bool
	Setsid  bool
	Setctty bool
}

// startAnswer is a starter's reply to a startOrder. Unless Failure is set, three files are
// attached: the mount namespace, the directory for Box.merged, and the gate from forkProgram.
type startAnswer struct {
	Failure string
	Pid     int
}

func newStartOrder(b *Box, r *Request) (o *startOrder, descriptors []int) {
	o = &startOrder{
		Order:   order{Box: *b, User: r.User, Program: r.Program},
		Setpgid: r.Sys.Setpgid,
		Setsid:  r.Sys.Setsid,
		Setctty: r.Sys.Setctty,
	}

	for _, fd := range r.Files {
		o.IsOpen = append(o.IsOpen, fd != closedFile)
		if fd != closedFile {
			descriptors = append(descriptors, int(fd))
		}
	}
	if r.Sys.UseCgroupFD {
		descriptors = append(descriptors, r.Sys.CgroupFD)
	}
	return o, descriptors
}

// Finder turns Request.Program into the Program that a starter executes. It runs on a thread that
// has the Box's mounts and the agent's privileges.
type Finder func(program []byte) (*Program, error)

// IsStarter reports whether this helper process must run StarterMain in place of Main.
func IsStarter() bool { return os.Getenv(starterVariable) != "" }

// StarterMain is the main function of a starter. It returns when the agent ends, or after 30 seconds
// without an order.
func StarterMain(find Finder) int {
	runtime.LockOSThread() // the main thread cannot exit, so keep orders off it
	os.WriteFile("/proc/self/comm", []byte("scagent-starter"), 0)

	// Go raises the limit on open files at startup. Exec restores the original limit, even when it
	// fails.
	syscall.Exec("", nil, nil)

	socket := os.NewFile(socketFile, "starter")
	for awaitOrder() {
		var o startOrder
		files, err := receiveAll(socket, &o)
		if err != nil {
			break
		}

		answered := make(chan struct{})
		go func() {
			defer close(answered)
			runtime.LockOSThread() // never unlocked, so that the thread ends, and its mounts with it

			if err := o.carryOut(socket, files, find); err != nil {
				sendAll(socket, &startAnswer{Failure: err.Error()}, nil) // if this fails, so does the next read
			}
		}()

		<-answered
		closeFiles(files)
	}
	return 0
}

func awaitOrder() bool {
	for {
		n, err := unix.Poll([]unix.PollFd{{Fd: socketFile, Events: unix.POLLIN}}, int(starterIdleTime.Milliseconds()))
		if err != unix.EINTR {
			return n > 0
		}
	}
}

func (o *startOrder) carryOut(socket *os.File, files []*os.File, find Finder) error {
	if err := unix.Unshare(unix.CLONE_FS | unix.CLONE_NEWNS); err != nil {
		return os.NewSyscallError("unshare", err)
	}

	namespace, err := os.Open("/proc/thread-self/ns/mnt")
	if err != nil {
		return err
	}
	defer namespace.Close()

	merged, err := o.Order.makeMounts()
	if err != nil {
		return err
	}
	defer merged.Close()

	program, err := find(o.Order.Program)
	if err != nil {
		return err
	}

	if err := o.Order.forbidSetID(); err != nil {
		return err
	}

	pid, gate, err := o.forkProgram(program, files)
	if err != nil {
		return err
	}
	defer gate.Close()

	return sendAll(socket, &startAnswer{Pid: pid}, []int{int(namespace.Fd()), int(merged.Fd()), int(gate.Fd())})
}
