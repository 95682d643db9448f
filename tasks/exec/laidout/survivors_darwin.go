package laidout

import "golang.org/x/sys/unix"

// A process that leaves its group survives its task. It, or one of its ancestors, is then a child of process 1.
const isSupported = true

// processList has the children of process 1 before a task. It is nil if they cannot be listed.
type processList map[int32]bool

func listProcesses() processList {
	all, err := unix.SysctlKinfoProcSlice("kern.proc.all")
	if err != nil {
		return nil
	}

	list := processList{}
	for i := range all {
		if all[i].Eproc.Ppid == 1 {
			list[all[i].Proc.P_pid] = true
		}
	}
	return list
}

// findSurvivors takes any new child of process 1 for a user of the directory. This system does not show its open files.
func (before processList) findSurvivors(string) (isUsed, isUnknown bool) {
	now := listProcesses()
	for pid := range now {
		if !before[pid] {
			return true, false
		}
	}
	return now == nil, false
}
