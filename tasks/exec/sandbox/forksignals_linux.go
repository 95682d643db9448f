package sandbox

import (
	"runtime"
	"strings"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// ignoringHandler is SIG_IGN.
const ignoringHandler = 1

// signalAction is a buffer large enough for the kernel's struct sigaction. The zero value is the
// default action.
type signalAction [8]uintptr

// forkSignals keeps Go's signal handlers from running in a forked child, which has no Go runtime. The parent blocks
// all signals before the fork. The child resets the handlers, and then both unblock.
type forkSignals struct {
	setBytes    uintptr // the size of the kernel's set of signals
	handlerWord int     // the position of the handler in a signalAction

	mask              [2]uint64 // the thread's signal mask before block
	standard, earlier signalAction
}

// block blocks all signals for this thread.
func (s *forkSignals) block() syscall.Errno {
	s.setBytes = 8
	if strings.HasPrefix(runtime.GOARCH, "mips") {
		s.setBytes = 16
		s.handlerWord = 1
	}

	all := [2]uint64{^uint64(0), ^uint64(0)}
	_, _, errno := syscall.RawSyscall6(unix.SYS_RT_SIGPROCMASK, unix.SIG_SETMASK,
		uintptr(unsafe.Pointer(&all)), uintptr(unsafe.Pointer(&s.mask)), s.setBytes, 0, 0)
	return errno
}

// unblock undoes a successful block.
//
//go:nosplit
//go:norace
func (s *forkSignals) unblock() {
	syscall.RawSyscall6(unix.SYS_RT_SIGPROCMASK, unix.SIG_SETMASK, uintptr(unsafe.Pointer(&s.mask)), 0, s.setBytes, 0, 0)
}

// resetHandlers gives each signal its default action, unless it is ignored.
//
//go:nosplit
//go:norace
func (s *forkSignals) resetHandlers() {
	// The calls fail only for signals that can have no handler.
	for sig := uintptr(1); sig <= 8*s.setBytes; sig++ {
		syscall.RawSyscall6(unix.SYS_RT_SIGACTION, sig, 0, uintptr(unsafe.Pointer(&s.earlier)), s.setBytes, 0, 0)

		handler := s.earlier[s.handlerWord&1] // the mask avoids a bounds check, which needs stack
		if handler != ignoringHandler {
			syscall.RawSyscall6(unix.SYS_RT_SIGACTION, sig, uintptr(unsafe.Pointer(&s.standard)), 0, s.setBytes, 0, 0)
		}
	}
}
