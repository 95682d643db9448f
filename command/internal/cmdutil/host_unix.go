//go:build unix

package cmdutil

import (
	"context"
	"io"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"
)

// hangsUp reports whether the process has a terminal, which sends SIGHUP when it is closed. It
// returns false if the process ignores SIGHUP, as after nohup.
//
// It also gives up the controlling terminal, so that tasks can't use it even without a session of
// their own (see process.Run). The terminal's signals, such as Ctrl-C, are still delivered. A
// session leader would lose those signals, so it keeps the terminal.
func hangsUp() bool {
	f, err := os.OpenFile("/dev/tty", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		return false
	}
	defer f.Close()

	if sid, err := unix.Getsid(0); err == nil && sid != os.Getpid() {
		unix.IoctlSetInt(int(f.Fd()), unix.TIOCNOTTY, 0)
	}
	return !signal.Ignored(syscall.SIGHUP)
}

// keyboard opens the process's terminal, or returns nil unless the process is in its foreground. The
// file is closed if the process is stopped and continued, because it may then be in the background,
// where it must not take the shell's input.
func keyboard() io.ReadCloser {
	probe, err := os.OpenFile("/dev/tty", os.O_RDONLY|syscall.O_NOCTTY, 0)
	if err != nil {
		return nil
	}
	defer probe.Close()

	if group, err := unix.IoctlGetInt(int(probe.Fd()), unix.TIOCGPGRP); err != nil || int32(group) != int32(syscall.Getpgrp()) {
		return nil
	}

	f, err := os.OpenFile("/dev/tty", os.O_RDONLY|syscall.O_NOCTTY, 0) // after Fd, Close would not interrupt a Read
	if err != nil {
		return nil
	}

	continued, stop := signal.NotifyContext(context.Background(), syscall.SIGCONT)
	context.AfterFunc(continued, func() {
		stop()
		f.Close()
	})
	return f
}

// enableEscapes returns true, because a terminal always interprets escape sequences.
func enableEscapes(*os.File) bool { return true }
