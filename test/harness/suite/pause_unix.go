//go:build unix

package suite

import "golang.org/x/sys/unix"

// PauseInRealTime waits about a millisecond, even in a synctest bubble. It suits a loop that waits for the clock of a disk.
func PauseInRealTime() { unix.Poll(nil, 1) }
