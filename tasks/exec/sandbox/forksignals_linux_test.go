package sandbox

import (
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"testing"
)

// Go's handler would swallow the signal, so that no child ever dies of it.
func TestSignalBeforeExecHasItsDefaultAction(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	handled := make(chan os.Signal, 1)
	signal.Notify(handled, syscall.SIGUSR1)
	defer signal.Stop(handled)

	// A child without a namespace exits at once, and may do so before the signal arrives.
	for range 10_000 {
		c := &joiningChild{userNamespace: ^uintptr(0)}
		pid, err := c.start()
		if err != nil {
			t.Fatal(err)
		}
		syscall.Kill(int(pid), syscall.SIGUSR1)

		var status syscall.WaitStatus
		syscall.Wait4(int(pid), &status, 0, nil)
		if status.Signal() == syscall.SIGUSR1 {
			return
		}
	}
	t.Error("no child has died of its signal")
}
