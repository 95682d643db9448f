package netchange

import (
	"context"
	"os/exec"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/membership/wake"
)

func TestWatchSignalsOnlyItsStartAndChanges(t *testing.T) {
	runtime.LockOSThread() // the thread and its namespace end with the test
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Skip(err)
	}

	// The program must start on this thread. It waits for its commands.
	ip := exec.Command("ip", "-batch", "-")
	commands, err := ip.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := ip.Start(); err != nil {
		t.Fatal(err)
	}

	changed := wake.New()
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer cancel()

		<-changed
		time.Sleep(100 * time.Millisecond)
		if sent := changed.Take(); sent {
			t.Error("Watch has sent a signal without a change")
		}

		commands.Write([]byte("address add 10.1.2.3/24 dev lo\n"))
		commands.Close()
		if err := ip.Wait(); err != nil {
			t.Error(err)
			return
		}
		<-changed
	}()

	Watch(ctx, changed)
}
