//go:build unix

package command

import (
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// fixUmask removes the owner's bits from the umask, so that this process and its tasks can use the
// files that they make.
func fixUmask() { syscall.Umask(syscall.Umask(0o077) &^ 0o700) }

// addShellToPath adds /bin to PATH if the shell is not found without it. On NixOS, the PATH of a service
// lacks the shell.
func addShellToPath() {
	if _, err := exec.LookPath("sh"); err != nil {
		if _, err := os.Stat("/bin/sh"); err == nil {
			os.Setenv("PATH", strings.TrimPrefix(os.Getenv("PATH")+":/bin", ":"))
		}
	}
}

// hangsUp reports whether the process has a terminal, which sends SIGHUP when it is closed. It
// returns false if the process ignores SIGHUP, as after nohup.
//
// It also gives the terminal up, so that tasks need no session of their own to be kept off it, see
// process.Run. Signals of the terminal, such as ^C, still arrive. The leader of a session cannot do
// that without losing them, and keeps the terminal.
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

// changeTime returns when the content, name or mode of a file last changed. st is its state.
func changeTime(file string, st fs.FileInfo) time.Time {
	var raw unix.Stat_t
	if err := unix.Lstat(file, &raw); err != nil {
		return st.ModTime()
	}
	return time.Unix(raw.Ctim.Unix())
}
