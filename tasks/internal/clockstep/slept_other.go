//go:build !linux && !darwin

package clockstep

import "time"

// slept always returns 0. On these systems, either the monotonic clock keeps running during sleep,
// or the time spent asleep isn't available.
func slept() time.Duration { return 0 }
