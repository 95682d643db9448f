//go:build !linux

package history

import (
	"os"
	"time"
)

var started = time.Now()

// hostClock starts from the wall clock, because processes share no monotonic clock here.
func hostClock() int64 { return started.UnixNano() + int64(time.Since(started)) }

func hostID() string {
	name, _ := os.Hostname()
	return name
}
