package agentcmd

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// monotonic returns the time on CLOCK_MONOTONIC, with which systemd matches a reload to its signal.
func monotonic() time.Duration {
	var t unix.Timespec
	unix.ClockGettime(unix.CLOCK_MONOTONIC, &t) // cannot fail for this clock
	return time.Duration(t.Nano())
}

// endSupervisor ends OpenRC's supervise-daemon if that started this process. It would start the
// agent again after every exit status. Before it ends, it sends SIGTERM to this process, which must
// still be there: it does not notice a child that has exited earlier.
func endSupervisor(signals <-chan os.Signal) {
	parent := os.Getppid()
	name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", parent))
	if err != nil || string(name) != "supervise-daemo\n" { // the kernel cuts the name
		return
	}

	unix.Kill(parent, unix.SIGTERM)
	select {
	case <-signals:
	case <-time.After(time.Second):
	}
}
