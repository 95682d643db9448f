package suite

import "golang.org/x/sys/windows"

// PauseInRealTime waits about a millisecond, even in a synctest bubble. It suits a loop that waits for the clock of a disk.
func PauseInRealTime() { windows.SleepEx(1, false) }
