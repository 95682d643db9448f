package history

import (
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// hostClock returns the monotonic clock of the host in nanoseconds. Package time uses the same clock,
// but hides its value.
func hostClock() int64 {
	var ts unix.Timespec
	unix.ClockGettime(unix.CLOCK_MONOTONIC, &ts) // it never fails for this clock
	return ts.Nano()
}

// hostID returns the kernel's boot ID, which identifies this machine until it reboots.
func hostID() string {
	b, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(b))
}
