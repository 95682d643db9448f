//go:build unix && !linux && !darwin

package process

// groupMembers finds none, so a group is killed as soon as its main process has exited.
func groupMembers(int) map[int]string { return nil }

// isForeignProgram returns false: these systems report ENOEXEC.
func isForeignProgram(error) bool { return false }
