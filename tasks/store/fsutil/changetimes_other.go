//go:build !linux && !darwin && !freebsd && !windows

package fsutil

// KeepsChangeTimes returns false, because no file system on this platform is known to keep change
// times.
func KeepsChangeTimes(string) bool { return false }
