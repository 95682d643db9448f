//go:build unix && !linux

package home

// gone reports whether a process has ended.
func gone(pid int) bool { return !running(pid) }
