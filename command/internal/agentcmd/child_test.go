package agentcmd

import (
	"io"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
)

func TestChildGetsSignalsAndStopsAtEndOfInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		input, parent := io.Pipe()
		signals := make(chan os.Signal)
		all, stop := terminateAtEOF(input, signals)
		defer stop()

		io.WriteString(parent, "ignored\n")
		synctest.Wait()
		signals <- syscall.SIGHUP
		if s := <-all; s != syscall.SIGHUP {
			t.Errorf("signal while the input is open = %v, want SIGHUP", s)
		}

		parent.Close()
		if s := <-all; s != syscall.SIGTERM {
			t.Errorf("signal at the end of the input = %v, want SIGTERM", s)
		}
	})
}
