package changes

import (
	"time"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

const (
	// Tick is how far the clock of a local file system may lag behind time.Now.
	Tick = 20 * time.Millisecond

	// CoarseTick is how far the clock may lag on a file system that stores times in whole seconds.
	CoarseTick = 2 * time.Second
)

// IsSettled reports whether a file's change time is old enough that any write from now on would
// update it. now must follow the file system's clock: use the result of Now, or time.Now minus
// Tick.
func IsSettled(changed, now time.Time) bool {
	if changed.Nanosecond() == 0 {
		changed = changed.Add(CoarseTick)
	}
	return changed.Before(now)
}

// Devices caches which file systems keep change times, by device number. On the others, a file may
// change without changing its Stamp, even if IsSettled is true.
type Devices map[uint64]bool

// KeepsTimes reports whether the file system on device keeps change times. path is a file on that
// device, and is examined if the answer isn't cached.
func (d Devices) KeepsTimes(device uint64, path string) bool {
	keeps, isKnown := d[device]
	if !isKnown {
		keeps = fsutil.KeepsChangeTimes(path)
		d[device] = keeps
	}
	return keeps
}
