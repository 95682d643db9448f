//go:build linux || darwin

package clockstep

import (
	"time"

	"golang.org/x/sys/unix"
)

// slept returns how long the monotonic clock has stood still since the boot.
func slept() time.Duration { return read(clockWithSleep) - read(clockWithoutSleep) }

func read(clock int32) time.Duration {
	var t unix.Timespec
	unix.ClockGettime(clock, &t) // cannot fail for these clocks
	return time.Duration(t.Nano())
}
