//go:build unix

package console

import (
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/command/internal/cmdutil"
)

// watchSize calls check soon, and whenever the size may have changed.
func watchSize(check func()) (stop func()) {
	changes := make(chan os.Signal, 1)
	changes <- syscall.SIGWINCH
	signal.Notify(changes, syscall.SIGWINCH)

	end := cmdutil.OnEach(changes, func(os.Signal) { check() })
	return func() {
		signal.Stop(changes)
		end()
	}
}

// IsInBackground reports whether another process group owns the terminal on standard input. The
// kernel would then stop this process as soon as it used that terminal.
func IsInBackground(e *cmdutil.Env) bool {
	in, _ := e.Stdin.(*os.File)
	foreground, err := unix.IoctlGetInt(int(in.Fd()), unix.TIOCGPGRP)
	own, _ := unix.Getpgid(0) // it can't fail for this process
	return err == nil && foreground != own
}
