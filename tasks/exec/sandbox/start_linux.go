package sandbox

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/helper"
)

// reportWait is how long KillProgram waits for process 1 to report the exit of the killed program.
const reportWait = time.Second

var errRootInImage = errors.New("a task in an image never runs as root")

// ErrInterrupted is returned by Start if Request.Interrupt has aborted the start.
var ErrInterrupted = errors.New("the start was interrupted")

// Request says what to start in a Box.
type Request struct {
	Program []byte // opaque data that is passed to the Launcher
	User    *User  // nil: the agent's own
	Home    string // the user's home directory, for /etc/passwd in an image

	Joinable bool // further programs may run beside this one, see Box.Joined

	// Interrupt aborts the start when it is closed. It applies only to an image with a View, where
	// the start may have to wait for the files that it reads. It may be nil.
	Interrupt <-chan struct{}

	// Files are the program's descriptors: the standard three, and any extra ones from number 5 on.
	// Sys sets its process group and cgroup, and must have no Credential.
	Files []uintptr
	Sys   syscall.SysProcAttr

	// Spawn starts the helper process as syscall.StartProcess does. After an error of Start, the
	// helper process has been killed, and the caller reaps it.
	Spawn func(path string, argv []string, attr *syscall.ProcAttr) (pid int, err error)
}

// Refused is the error of Start if the Launcher could not start the program.
type Refused struct{ Reason []byte }

// Error returns a fixed text, since only the Launcher's package can read the reason.
func (*Refused) Error() string { return "the program was not started" }

// Start starts a program in the Box, and returns once it is running. If HasInit is true, Start
// returns the Init that represents the helper process. Otherwise the helper has become the program,
// and the Init is nil.
func (b *Box) Start(r *Request) (*Init, error) {
	h, err := b.mount(&order{User: r.User, Home: r.Home, Program: r.Program}, r)
	if err != nil {
		return nil, err
	}

	pidfd, err := h.awaitUnless(b.interruptOf(r))
	executed := !b.HasInit() && errors.Is(err, io.EOF)
	switch {
	case executed:
		h.socket.Close()
		return nil, nil
	case err != nil:
		h.abort()
		return nil, err
	case pidfd == nil: // a probe
		h.socket.Close()
		return nil, nil
	}
	return &Init{socket: h.socket, pidfd: pidfd, Program: pidOf(pidfd), ended: make(chan struct{})}, nil
}

// mount starts a helper process and sends it the order o. It returns once the helper has made or
// joined the Box's mounts.
func (b *Box) mount(o *order, r *Request) (*helperProcess, error) {
	b.Close() // two mounts must not share an upper directory

	lacksOrdinaryUser := o.User == nil || o.User.UID == 0
	if b.Image != nil && isRoot() && lacksOrdinaryUser {
		return nil, errRootInImage
	}
	if b.joins != nil && b.joins.err != nil {
		return nil, b.joins.err
	}

	o.Box = *b
	h, err := startHelper(o, r)
	if err != nil {
		return nil, err
	}
	b.made = h.made

	if b.merged, err = h.awaitUnless(b.interruptOf(r)); err != nil {
		h.abort()
		return nil, err
	}
	return h, nil
}

// helperProcess is the agent's side of a helper process that is starting.
type helperProcess struct {
	pid    int
	socket *os.File
	made   *namespaces // set only with Request.Joinable or a Project
}

// startHelper starts a helper process, and sends it the order. It has new namespaces unless the Box joins others.
func startHelper(o *order, r *Request) (*helperProcess, error) {
	cmd, err := helper.Command(Name)
	if err != nil {
		return nil, err
	}

	var binary *os.File
	if o.Box.Image != nil {
		if binary, err = readOnlyBinary(); err != nil {
			return nil, err
		}
	}

	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("socketpair", err)
	}
	h := &helperProcess{socket: os.NewFile(uintptr(pair[0]), "sandbox")}

	sys := r.Sys
	if o.Box.joins == nil {
		isolate(&sys, o.Box.Image != nil)
	}

	attr := &syscall.ProcAttr{
		Env:   []string{"GOMAXPROCS=1", "GOGC=off"}, // fewer threads, and none that start under the task's limits
		Files: helper.WithFile(r.Files, socketFile, uintptr(pair[1])),
		Sys:   &sys,
	}

	if binary != nil {
		attr.Files = helper.WithFile(attr.Files, binaryFile, binary.Fd())
		cmd.Path = descriptorPath(binaryFile)
	}

	h.pid, err = r.Spawn(cmd.Path, cmd.Args, attr)
	unix.Close(pair[1])
	if err != nil {
		h.socket.Close()
		return nil, namespaceError(err)
	}

	if r.Joinable || o.Box.Project != nil && o.Box.joins == nil { // Box.Root needs the mounts after the program
		h.made = o.Box.openNamespaces(h.pid)
	}

	view, err := o.Box.attachView(h.pid)
	if err != nil {
		h.abort()
		return nil, err
	}
	defer view.Close() // harmless if it is nil

	// Sending fails only if the helper has ended, which await reports.
	if joined := o.Box.joins; joined != nil {
		joined.sendOrder(h.socket, o)
	} else {
		send(h.socket, o, view)
	}
	return h, nil
}

var (
	errNamespaces     = errors.New("make namespaces")
	errNamespaceLimit = errors.New("the host's limit on namespaces has been reached")
)

// namespaceError wraps the error from starting a process in new namespaces. The kernel reports its
// limits on them as ENOSPC, which users and callers would mistake for a full disk.
func namespaceError(err error) error {
	if errors.Is(err, unix.ENOSPC) {
		err = errNamespaceLimit
	}
	return fmt.Errorf("%w: %w", errNamespaces, err)
}

// await reads the next answer, and returns its file.
func (h *helperProcess) await() (*os.File, error) {
	var a answer
	file, err := receive(h.socket, &a)
	switch {
	case err != nil:
		return nil, fmt.Errorf("the helper process didn't respond: %w", err)
	case a.HostDir != nil:
		return nil, a.HostDir
	case a.Failure != "":
		return nil, &helperError{text: a.Failure, errno: a.Errno}
	case a.Refusal != nil:
		return nil, &Refused{Reason: a.Refusal}
	}

	if h.made != nil && a.Login != nil {
		h.made.login = a.Login
	}
	return file, nil
}

// interruptOf returns r.Interrupt if the image has a View. Otherwise the start cannot take long,
// and it returns nil.
func (b *Box) interruptOf(r *Request) <-chan struct{} {
	if b.Image == nil || b.Image.view == nil {
		return nil
	}
	return r.Interrupt
}

// awaitUnless reads the helper's next answer, as await does, but returns ErrInterrupted if
// interrupt is closed first. The caller must then abort the helper.
func (h *helperProcess) awaitUnless(interrupt <-chan struct{}) (file *os.File, err error) {
	if interrupt == nil {
		return h.await()
	}

	answered := make(chan struct{})
	go func() {
		file, err = h.await()
		close(answered)
	}()

	select {
	case <-answered:
		return file, err
	case <-interrupt:
	}

	unix.Shutdown(int(h.socket.Fd()), unix.SHUT_RD)
	<-answered
	file.Close() // harmless if it is nil
	return nil, ErrInterrupted
}

// abort kills the helper process.
func (h *helperProcess) abort() {
	unix.Kill(h.pid, unix.SIGKILL)
	h.socket.Close()
}

func isRoot() bool { return os.Geteuid() == 0 }

// isolate makes a process start in new namespaces. An ordinary user needs a user namespace, and keeps
// the same ids in it.
func isolate(sys *syscall.SysProcAttr, image bool) {
	sys.Cloneflags |= unix.CLONE_NEWNS
	if image {
		sys.Cloneflags |= unix.CLONE_NEWPID | unix.CLONE_NEWIPC
	}
	if isRoot() {
		return
	}

	sys.Cloneflags |= unix.CLONE_NEWUSER
	sys.UidMappings = []syscall.SysProcIDMap{{ContainerID: os.Geteuid(), HostID: os.Geteuid(), Size: 1}}
	sys.GidMappings = []syscall.SysProcIDMap{{ContainerID: os.Getegid(), HostID: os.Getegid(), Size: 1}}

	// An overlay copies files with the capabilities of the process that has mounted it.
	sys.AmbientCaps = []uintptr{
		unix.CAP_SYS_ADMIN, unix.CAP_SETPCAP,
		unix.CAP_DAC_OVERRIDE, unix.CAP_DAC_READ_SEARCH, unix.CAP_FOWNER, unix.CAP_CHOWN, unix.CAP_FSETID,
	}
}

// pidOf returns the pid of the process behind a pidfd, as seen from this process's namespace. It
// returns 0 if the process has been reaped.
func pidOf(pidfd *os.File) int {
	info, _ := os.ReadFile(fmt.Sprintf("/proc/self/fdinfo/%d", pidfd.Fd()))
	return pidIn(string(info))
}

// pidIn returns the process id in the fdinfo of a pidfd, or 0.
func pidIn(info string) int {
	_, rest, _ := strings.Cut(info, "\nPid:\t")
	number, _, _ := strings.Cut(rest, "\n")
	pid, _ := strconv.Atoi(number)
	return max(pid, 0)
}

// Init is the agent's side of process 1 in an image. That process passes signals on to the process group of the
// program. It exits when no other process is left, or when the agent has died. If it is killed, all others die too.
//
// The helper process of a joined Box does the same for its program, but no process dies with it.
type Init struct {
	// Program is the id of the program and of its process group; 0 if the program has ended at once.
	Program int

	socket *os.File
	pidfd  *os.File // of the program

	once     sync.Once
	ended    chan struct{} // closed when the fields below are set
	end      answer
	reported bool
}

// Wait waits for the end of the program. It reports false if process 1 was killed first. It may be called twice.
func (i *Init) Wait() (status syscall.WaitStatus, usage syscall.Rusage, ok bool) {
	i.once.Do(func() {
		_, err := receive(i.socket, &i.end)
		hasStatus := i.end.Failure == "" || i.end.Status.Signaled() // joinOwner reports a killed helper as a Failure with a Status
		i.reported = err == nil && hasStatus
		close(i.ended)
	})
	return i.end.Status, i.end.Usage, i.reported
}

// KillProgram kills only the program, and waits up to reportWait for a concurrent call of Wait to
// return. If process 1 were killed first, the program's CPU time would be lost.
func (i *Init) KillProgram() {
	unix.PidfdSendSignal(int(i.pidfd.Fd()), unix.SIGKILL, nil, 0) // an error: it has ended

	select {
	case <-i.ended:
	case <-time.After(reportWait):
	}
}

// Close releases the files, after Wait has returned.
func (i *Init) Close() {
	i.socket.Close()
	i.pidfd.Close()
}
