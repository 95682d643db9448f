package changes

import (
	"time"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

const (
	// Tick is how far the clock of a local file system may lag behind time.Now.
	Tick = 20 * time.Millisecond

	// CoarseTick is that of a file system that stores whole seconds.
	CoarseTick = 2 * time.Second
)

// IsSettled reports whether a write from now on would give a file another change time. now is by the clock of its file system:
// the result of Now, or time.Now less a Tick.
func IsSettled(changed, now time.Time) bool {
	if changed.Nanosecond() == 0 {
		changed = changed.Add(CoarseTick)
	}
	return changed.Before(now)
}

// Devices remembers which file systems keep change times. On others, even a settled file may change and keep its stamp.
type Devices map[uint64]bool

// KeepsTimes answers for the file at path, which lies on device.
func (d Devices) KeepsTimes(device uint64, path string) bool {
	keeps, isKnown := d[device]
	if !isKnown {
		keeps = fsutil.KeepsChangeTimes(path)
		d[device] = keeps
	}
	return keeps
}
