package sandbox

import (
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// failedStatus is the exit status of a helper process that has started no program. The agent does not report it.
const failedStatus = 125

// Launcher starts Request.Program. It is called in the helper process, after the mounts have been
// made and the user has been switched. If asChild is false, the program replaces the helper.
// Otherwise it starts as a child in its own process group. If the program can't be started, refusal
// says why.
type Launcher func(program []byte, asChild bool) (pid int, refusal []byte)

// Main is the main function of the helper process.
func Main(launch Launcher) int {
	// Capabilities belong to a thread, and the program gets those of this one.
	runtime.LockOSThread()

	socket := os.NewFile(socketFile, "sandbox")
	var o order
	attached, err := receive(socket, &o)
	if err != nil {
		return failedStatus
	}
	if o.JoinOwner {
		return joinOwner(socket, attached)
	}
	o.view = attached

	file, err := o.prepare(socket)
	if err != nil {
		send(socket, failed(err), nil)
		return failedStatus
	}

	if err := send(socket, &answer{Login: loginEntries()}, file); err != nil || o.LendBinary {
		return failedStatus
	}

	if o.Hold {
		return holdNamespaces(socket)
	}
	if o.Join {
		return serveAsInit(socket, o.Program, launch)
	}

	if len(o.Program) == 0 {
		send(socket, tryWriting(file), nil)
		return 0
	}

	file.Close() // harmless if it is nil
	if o.Box.Image != nil {
		o.Box.Image.makeOwnDirs()
		o.Box.Image.linkHome(o.Home)
		return serveAsInit(socket, o.Program, launch)
	}

	_, refusal := launch(o.Program, false)
	send(socket, &answer{Refusal: refusal}, nil)
	return failedStatus
}

// prepare makes or joins the mounts, and then drops the privileges that this needed. It returns the
// file to send with the first answer.
func (o *order) prepare(socket *os.File) (*os.File, error) {
	if o.Join {
		return nil, o.join(socket)
	}
	if o.LendBinary {
		return lendBinary()
	}

	merged, err := o.makeMounts()
	if err != nil {
		return nil, err
	}
	if err := o.dropRights(); err != nil {
		return nil, fmt.Errorf("drop privileges: %w", err)
	}
	return merged, os.Chdir("/")
}

// makeMounts makes the Box's mounts in this thread's new namespace. It returns the directory that
// the agent keeps open as Box.merged.
func (o *order) makeMounts() (*os.File, error) {
	// Let the host's mounts propagate into this namespace, as an automounter needs, but not the
	// other way.
	if err := mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		return nil, err
	}

	if !isRoot() && o.Box.Image == nil {
		adoptSSHSettings() // if this fails, only ssh is affected, and it says why
	}

	enter := o.enterOverlay
	switch {
	case o.Box.Image != nil:
		enter = o.enterImage
	case o.Box.Project != nil:
		enter = o.enterCopy
	}

	merged, err := enter()
	if err != nil {
		return nil, err
	}

	if o.Box.Project == nil {
		return merged, nil
	}
	if err := o.keepVisible(o.Box.Project.Uncovered, o.showProject); err != nil {
		return nil, err
	}

	if len(o.Program) > 0 { // for Box.Root
		return os.OpenFile("/", unix.O_PATH, 0)
	}
	return merged, nil
}

// enterOverlay mounts the overlay of a Box without an image.
func (o *order) enterOverlay() (merged *os.File, err error) {
	if err := o.Box.Overlay.mount(o.Box.Dir); err != nil {
		return nil, err
	}
	return os.Open(o.Box.Dir)
}

// dropRights reduces this thread's privileges to those of the task's user.
func (o *order) dropRights() error {
	inImage := o.Box.Image != nil
	if inImage {
		if err := forbidNewRights(); err != nil {
			return err
		}
	}

	if err := o.forbidSetID(); err != nil {
		return err
	}

	if isRoot() && o.User != nil {
		if err := o.User.become(); err != nil {
			return err
		}
	}
	if staysRoot(o.User) {
		return nil
	}

	var none [2]unix.CapUserData
	if err := unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0]); err != nil {
		return os.NewSyscallError("capset", err)
	}
	if !inImage {
		return nil
	}

	// The task can then neither trace process 1 nor follow its links in /proc.
	return os.NewSyscallError("prctl", unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0))
}

func staysRoot(u *User) bool { return isRoot() && (u == nil || u.UID == 0) }

// forbidSetID keeps the programs of a project from gaining rights.
func (o *order) forbidSetID() error {
	if o.Box.Project == nil {
		return nil
	}
	return os.NewSyscallError("prctl", unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
}

// forbidNewRights keeps the programs that this thread starts from gaining capabilities or another user.
func forbidNewRights() error {
	for capability := uintptr(0); ; capability++ {
		err := unix.Prctl(unix.PR_CAPBSET_DROP, capability, 0, 0, 0)
		if err == unix.EINVAL { // past the last capability
			break
		}
		if err != nil {
			return os.NewSyscallError("prctl", err)
		}
	}
	return os.NewSyscallError("prctl", unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
}

// joinGroups replaces the supplementary groups with u.Groups. set is a setgroups function, which
// determines whether one thread or all are affected.
func (u *User) joinGroups(set func([]int) error) error {
	var groups []int
	for _, g := range u.Groups {
		groups = append(groups, int(g))
	}
	return os.NewSyscallError("setgroups", set(groups))
}

// become changes the user of all threads.
func (u *User) become() error {
	if err := u.joinGroups(syscall.Setgroups); err != nil {
		return err
	}
	if err := syscall.Setgid(int(u.GID)); err != nil {
		return os.NewSyscallError("setgid", err)
	}
	return os.NewSyscallError("setuid", syscall.Setuid(int(u.UID)))
}

// passedOn are the signals that process 1 passes on to the process group of the program.
var passedOn = []os.Signal{unix.SIGHUP, unix.SIGINT, unix.SIGQUIT, unix.SIGTERM, unix.SIGUSR1, unix.SIGUSR2, unix.SIGCONT}

// serveAsInit starts the program, and does the work of process 1 until no other process is left.
func serveAsInit(socket *os.File, program []byte, launch Launcher) int {
	signals := make(chan os.Signal, 2*len(passedOn))
	signal.Notify(signals, passedOn...)

	pid, refusal := launch(program, true)
	if refusal != nil {
		send(socket, &answer{Refusal: refusal}, nil)
		return failedStatus
	}

	if err := reportStart(socket, pid); err != nil {
		send(socket, failed(err), nil)
		return failedStatus
	}

	go func() {
		for sig := range signals {
			unix.Kill(-pid, sig.(syscall.Signal))
		}
	}()

	// Exit when the agent dies. It sends nothing more, so the read returns only then.
	go func() {
		socket.Read(make([]byte, 1))
		os.Exit(failedStatus)
	}()

	for {
		var end answer
		reaped, err := syscall.Wait4(-1, &end.Status, syscall.WALL, &end.Usage)
		if err == unix.ECHILD {
			return 0
		}
		if reaped == pid {
			send(socket, &end, nil)
		}
	}
}

// reportStart tells the agent that the program has started. It sends a pidfd, because the program
// has a different pid outside the namespace.
func reportStart(socket *os.File, pid int) error {
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return os.NewSyscallError("pidfd_open", err)
	}

	pidfd := os.NewFile(uintptr(fd), "pidfd")
	defer pidfd.Close()
	return send(socket, &answer{}, pidfd)
}
