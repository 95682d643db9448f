package sandbox

import (
	"os"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// This file is the process of a starter.

// starterVariable tells a starter from the helper of one program.
const starterVariable = "SCAGENT_STARTER"

// starterIdleTime is how long a starter waits for an order.
const starterIdleTime = 30 * time.Second

// goAhead is the byte by which the agent lets a program begin.
const goAhead = 1

// closedFile stands for a gap in syscall.ProcAttr.Files.
const closedFile = ^uintptr(0)

// startOrder comes with the files of the program, followed by its cgroup if it has one.
type startOrder struct {
	Order   order
	IsOpen  []bool // for each number of a file
	Setpgid bool
	Setsid  bool
	Setctty bool
}

// startAnswer comes with the mount namespace, Box.merged and the gate of forkProgram, unless it has a Failure.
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

// Finder returns the Program for Request.Program. It runs on a thread that has the mounts, and the rights of the agent.
type Finder func(program []byte) (*Program, error)

// IsStarter reports whether this helper process must run StarterMain in place of Main.
func IsStarter() bool { return os.Getenv(starterVariable) != "" }

// StarterMain is the main function of a starter. It ends with the agent.
func StarterMain(find Finder) int {
	runtime.LockOSThread() // the first thread cannot end, so it must serve no order
	os.WriteFile("/proc/self/comm", []byte("scagent-starter"), 0)

	// Go has raised the limit of open files. Exec restores it, even if it fails.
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
			runtime.LockOSThread() // without an unlock, so that the thread ends with its mounts

			if err := o.carryOut(socket, files, find); err != nil {
				sendAll(socket, &startAnswer{Failure: err.Error()}, nil) // after an error, the next read fails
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
