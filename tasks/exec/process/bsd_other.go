//go:build unix && !linux && !darwin

package process

// groupMembers returns nil, because it isn't implemented for this system. A group is therefore
// killed as soon as its main process has exited.
func groupMembers(int) map[int]string { return nil }

// isForeignProgram returns false: these systems report ENOEXEC.
func isForeignProgram(error) bool { return false }
