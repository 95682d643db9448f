//go:build linux

// Slowsync runs a program as if its disk were slow:
//
//	slowsync 20ms PROGRAM [ARG...]
//
// Each fsync, fdatasync and syncfs of the program and its children waits for that time before it begins. A filter of seccomp
// selects these calls, so no other call stops, as it would under a tracer. The program keeps the process id of slowsync.
// It needs Linux 5.19, and root.
package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// listenerFD is the descriptor on which the process without a program receives the calls.
const listenerFD = 3

// notification is struct seccomp_notif.
type notification struct {
	id uint64
	_  [72]byte
}

// response is struct seccomp_notif_resp.
type response struct {
	id    uint64
	_     [12]byte
	flags uint32
}

// The filter belongs to one thread, which must also start the program.
func init() { runtime.LockOSThread() }

func main() {
	log.SetFlags(0)
	log.SetPrefix("slowsync: ")
	if len(os.Args) < 2 {
		log.Fatal("want a delay and a program")
	}

	delay, err := time.ParseDuration(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}

	if len(os.Args) == 2 {
		log.Fatal(delayCalls(delay))
	}
	log.Fatal(runFiltered(delay, os.Args[2:]))
}

// runFiltered starts a second slowsync that delays the calls, and replaces this process with a program.
func runFiltered(delay time.Duration, argv []string) error {
	program, err := exec.LookPath(argv[0])
	if err != nil {
		return err
	}

	listener, err := installFilter()
	if err != nil {
		return err
	}

	delayer := exec.Command("/proc/self/exe", delay.String())
	delayer.Stderr = os.Stderr
	delayer.ExtraFiles = []*os.File{listener}
	delayer.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := delayer.Start(); err != nil {
		return err
	}

	return syscall.Exec(program, argv, os.Environ())
}

// installFilter makes each sync of this thread wait for an answer on the returned file.
func installFilter() (*os.File, error) {
	const (
		loadNumber  = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
		jumpIfEqual = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
	)
	filter := []unix.SockFilter{
		{Code: loadNumber},
		{Code: jumpIfEqual, K: unix.SYS_FSYNC, Jt: 3},
		{Code: jumpIfEqual, K: unix.SYS_FDATASYNC, Jt: 2},
		{Code: jumpIfEqual, K: unix.SYS_SYNCFS, Jt: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}

	// Without the second flag, a signal would begin the delay again.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV

	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return nil, fmt.Errorf("install the filter: %w", errno)
	}
	return os.NewFile(fd, "listener"), nil
}

// delayCalls lets each call continue after a delay. Calls of several threads wait side by side.
func delayCalls(delay time.Duration) error {
	for {
		var call notification
		err := control(unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&call))
		if errors.Is(err, unix.EINTR) || errors.Is(err, unix.ENOENT) {
			continue
		}
		if err != nil {
			return fmt.Errorf("receive a call: %w", err)
		}

		time.AfterFunc(delay, func() { release(call.id) })
	}
}

// release lets a call continue, unless its thread was killed.
func release(id uint64) {
	answer := response{id: id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
	for {
		err := control(unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&answer))
		if !errors.Is(err, unix.EINTR) {
			return
		}
	}
}

func control(request uintptr, argument unsafe.Pointer) error {
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, listenerFD, request, uintptr(argument)); errno != 0 {
		return errno
	}
	return nil
}
