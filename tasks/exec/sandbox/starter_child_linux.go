package sandbox

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Program describes a program that a starter (a long-lived helper process) executes.
type Program struct {
	Path, Dir string
	Argv, Env []string
	Limits    map[int]unix.Rlimit // by resource
}

// starterChild is the process that a starter forks in order to execute a Program. Package syscall
// cannot start it, because it cannot combine CLONE_PARENT with a cgroup.
//
// The child has no Go runtime, so it must neither allocate nor grow its stack. It only makes a
// prepared list of system calls.
type starterChild struct {
	clone cloneArguments
	calls []systemCall

	pinned runtime.Pinner // pins the memory that the calls point to
	copies []int          // duplicated descriptors, numbered so that no call overwrites them
	err    error          // an error from preparing the calls

	gate uintptr // the child's end of the socket that forkProgram describes
	word byte    // the byte that is read from or written to the gate
}

type systemCall struct {
	number uintptr
	args   [4]uintptr
}

// cloneArguments is struct clone_args of clone3(2).
type cloneArguments struct {
	flags  uint64
	_      [9]uint64
	cgroup uint64
}

// forkProgram forks a child of the agent that has this thread's mounts and will execute p. It
// returns the child's pid, and the gate, a socket that is connected to the child.
//
// The child waits for a byte from the gate, and exits if the gate is closed instead, so no program
// runs unless the agent knows its pid. If the child then fails, it writes an errno to the gate. A
// successful exec closes the gate.
func (o *startOrder) forkProgram(p *Program, files []*os.File) (pid int, gate *os.File, err error) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, nil, os.NewSyscallError("socketpair", err)
	}
	defer unix.Close(pair[1])

	c := &starterChild{clone: cloneArguments{flags: unix.CLONE_PARENT | unix.CLONE_CLEAR_SIGHAND}}
	c.gate = c.copyOf(uintptr(pair[1]))
	c.add(unix.SYS_CLOSE, uintptr(pair[0]))
	c.add(unix.SYS_CLOSE, socketFile)
	c.add(unix.SYS_READ, c.gate, addressIn(c, &c.word), 1)

	if !isRoot() {
		c.addUserNamespace()
	}
	c.addFiles(o.IsOpen, files)
	c.addSession(o)
	for resource, limit := range p.Limits {
		c.add(unix.SYS_PRLIMIT64, 0, uintptr(resource), addressIn(c, &limit))
	}
	c.addUser(o.Order.User)
	c.add(unix.SYS_CHDIR, c.text(p.Dir))
	c.add(unix.SYS_EXECVE, c.text(p.Path), c.texts(p.Argv), c.texts(p.Env))

	if pid, err = c.start(); err != nil {
		unix.Close(pair[0])
		return 0, nil, err
	}
	return pid, os.NewFile(uintptr(pair[0]), "gate"), nil
}

// addUserNamespace gives the child its own user namespace. This keeps programs from sharing a
// keyring, and from tracing each other or the starter.
func (c *starterChild) addUserNamespace() {
	c.clone.flags |= unix.CLONE_NEWUSER

	write := func(path, text string) {
		c.add(unix.SYS_CLOSE, 0) // so that the file is opened as descriptor 0
		c.add(unix.SYS_OPENAT, 0, c.text(path), unix.O_WRONLY|unix.O_CLOEXEC)
		c.add(unix.SYS_WRITE, 0, c.text(text), uintptr(len(text)))
	}
	write("/proc/self/setgroups", "deny")
	write("/proc/self/gid_map", fmt.Sprintf("%d %[1]d 1", os.Getegid()))
	write("/proc/self/uid_map", fmt.Sprintf("%d %[1]d 1", os.Geteuid()))
}

// addFiles adds the calls that give the child its descriptors. files has one entry for each true
// element of isOpen, optionally followed by the cgroup to start in.
func (c *starterChild) addFiles(isOpen []bool, files []*os.File) {
	for number := range isOpen {
		if isOpen[number] {
			c.add(unix.SYS_DUP3, c.copyOf(files[0].Fd()), uintptr(number))
			files = files[1:]
		}
	}

	if len(files) > 0 {
		c.clone.flags |= unix.CLONE_INTO_CGROUP
		c.clone.cgroup = uint64(files[0].Fd())
	}
}

func (c *starterChild) addSession(o *startOrder) {
	if o.Setsid {
		c.add(unix.SYS_SETSID)
	}
	if o.Setpgid {
		c.add(unix.SYS_SETPGID)
	}
	if o.Setctty {
		c.add(unix.SYS_IOCTL, 0, unix.TIOCSCTTY, 1)
	}
}

// addUser adds the calls that switch the child to the user u and drop its capabilities, as
// order.dropRights does in a helper process.
func (c *starterChild) addUser(u *User) {
	if isRoot() && u != nil {
		groups := append(slices.Clone(u.Groups), 0) // an empty list needs an address too
		c.add(unix.SYS_SETGROUPS, uintptr(len(u.Groups)), addressIn(c, &groups[0]))
		c.add(unix.SYS_SETGID, uintptr(u.GID))
		c.add(unix.SYS_SETUID, uintptr(u.UID))
	}

	if !staysRoot(u) {
		header := &unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
		c.add(unix.SYS_CAPSET, addressIn(c, header), addressIn(c, new([2]unix.CapUserData)))
	}
}

func (c *starterChild) add(number uintptr, args ...uintptr) {
	call := systemCall{number: number}
	copy(call.args[:], args)
	c.calls = append(c.calls, call)
}

func addressIn[T any](c *starterChild, value *T) uintptr {
	c.pinned.Pin(value)
	return uintptr(unsafe.Pointer(value))
}

func (c *starterChild) text(s string) uintptr {
	first, err := syscall.BytePtrFromString(s)
	if err != nil {
		c.err = err
		return 0
	}
	return addressIn(c, first)
}

func (c *starterChild) texts(list []string) uintptr {
	addresses := make([]uintptr, len(list)+1)
	for i, s := range list {
		addresses[i] = c.text(s)
	}
	return addressIn(c, &addresses[0])
}

func (c *starterChild) copyOf(fd uintptr) uintptr {
	copied, err := unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, maxFiles)
	if err != nil {
		c.err = os.NewSyscallError("fcntl", err)
		return 0
	}

	c.copies = append(c.copies, copied)
	return uintptr(copied)
}

// start forks the child, and then releases the pinned memory and the duplicated descriptors.
func (c *starterChild) start() (int, error) {
	defer c.pinned.Unpin()
	for _, fd := range c.copies {
		defer unix.Close(fd)
	}
	if c.err != nil {
		return 0, c.err
	}

	pid, errno := c.fork()
	if errno != 0 {
		return 0, os.NewSyscallError("clone3", errno)
	}
	return int(pid), nil
}

// fork clones the child, which runs the prepared calls. It returns only in the parent.
//
//go:nosplit
//go:norace
//go:nocheckptr
func (c *starterChild) fork() (pid uintptr, errno syscall.Errno) {
	pid, _, errno = syscall.RawSyscall6(unix.SYS_CLONE3, uintptr(unsafe.Pointer(&c.clone)), unsafe.Sizeof(c.clone), 0, 0, 0, 0)
	if errno != 0 || pid != 0 {
		return pid, errno
	}

	for _, call := range c.calls {
		_, _, errno = syscall.RawSyscall6(call.number, call.args[0], call.args[1], call.args[2], call.args[3], 0, 0)
		if errno != 0 || call.number == unix.SYS_READ && c.word != goAhead {
			break
		}
	}

	c.word = byte(errno)
	syscall.RawSyscall6(unix.SYS_WRITE, c.gate, uintptr(unsafe.Pointer(&c.word)), 1, 0, 0, 0)
	for {
		syscall.RawSyscall6(unix.SYS_EXIT_GROUP, failedStatus, 0, 0, 0, 0, 0)
	}
}
