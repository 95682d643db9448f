//go:build !linux && !darwin

package clockstep

import "time"

// slept returns 0: the monotonic clock continues during a sleep, or the system does not tell.
func slept() time.Duration { return 0 }
