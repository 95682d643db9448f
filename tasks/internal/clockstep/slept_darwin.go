package clockstep

import "golang.org/x/sys/unix"

// The first clock continues while the host sleeps. The second one stops, and package time reads it.
const (
	clockWithSleep    = unix.CLOCK_MONOTONIC_RAW
	clockWithoutSleep = unix.CLOCK_UPTIME_RAW
)
