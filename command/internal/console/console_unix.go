//go:build unix

package console

import (
	"os"
	"os/signal"
	"syscall"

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

// enableEscapes does nothing: a terminal always interprets escape sequences.
func enableEscapes(*os.File) {}
