//go:build unix

package process

import "time"

// SetFinishTime changes how long the other processes of a task may run on after its main process. The
// result changes it back.
func SetFinishTime(d time.Duration) (restore func()) {
	before := finishTime
	finishTime = d
	return func() { finishTime = before }
}
