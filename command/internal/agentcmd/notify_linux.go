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

// endSupervisor stops OpenRC's supervise-daemon if it is our parent, because it would restart the
// agent whatever the exit status. It then waits for the SIGTERM that supervise-daemon sends to its
// child on the way out. This process must still exist at that point, since the daemon doesn't
// notice a child that has already exited.
func endSupervisor(signals <-chan os.Signal) {
	parent := os.Getppid()
	name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", parent))
	if err != nil || string(name) != "supervise-daemo\n" { // the kernel truncates the name
		return
	}

	unix.Kill(parent, unix.SIGTERM)
	select {
	case <-signals:
	case <-time.After(time.Second):
	}
}
