package process

import (
	"errors"

	"golang.org/x/sys/unix"
)

// zombie is SZOMB of sys/proc.h.
const zombie = 5

// groupMembers returns the names of the running processes of a group, by their ids.
func groupMembers(pgid int) map[int]string {
	all, _ := unix.SysctlKinfoProcSlice("kern.proc.pgrp", pgid) // on an error, the group is killed without waiting

	members := map[int]string{}
	for i := range all {
		if p := &all[i].Proc; p.P_stat != zombie {
			members[int(p.P_pid)] = unix.ByteSliceToString(p.P_comm[:])
		}
	}
	return members
}

// isForeignProgram reports whether execve(2) has rejected the format of a file with an error that only macOS has.
func isForeignProgram(err error) bool {
	return errors.Is(err, unix.EBADARCH) || errors.Is(err, unix.EBADEXEC) || errors.Is(err, unix.EBADMACHO)
}
