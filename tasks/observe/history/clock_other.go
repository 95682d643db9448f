//go:build !linux

package history

import (
	"os"
	"time"
)

var started = time.Now()

// hostClock returns the time in nanoseconds. Processes share no monotonic clock on these systems,
// so it adds the elapsed time to the wall clock at the start of the process.
func hostClock() int64 { return started.UnixNano() + int64(time.Since(started)) }

func hostID() string {
	name, _ := os.Hostname()
	return name
}
