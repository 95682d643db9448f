//go:build !linux && !darwin && !freebsd && !windows

package fsutil

// KeepsChangeTimes reports false, because no file system of this system is known.
func KeepsChangeTimes(string) bool { return false }
