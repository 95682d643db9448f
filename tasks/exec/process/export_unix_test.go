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

// ExpectShort makes the next Run with these nets wait up to d for the exit alone. The result restores the usual time.
func (n *Nets) ExpectShort(d time.Duration) (restore func()) {
	before := shortProgram
	shortProgram = d
	n.shortWaits.Store(1)
	return func() { shortProgram = before }
}
