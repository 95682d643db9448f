package processor

import "golang.org/x/sys/unix"

// armMachine returns the output of uname -m, or "" if it is unknown.
func armMachine() string {
	var name unix.Utsname
	if err := unix.Uname(&name); err != nil {
		return ""
	}
	return unix.ByteSliceToString(name.Machine[:])
}
