//go:build unix

package cmdutil

import (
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
