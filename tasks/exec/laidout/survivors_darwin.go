package laidout

import (
	"slices"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/process"
)

// A process that leaves its group survives its task. It, or one of its ancestors, is then a child of process 1.
const isSupported = true

// processList maps the id of each child of process 1 to its real, effective and saved user ids. It
// is nil if processes can't be listed.
type processList map[int32][]uint32

func listProcesses(string) processList {
	all, err := unix.SysctlKinfoProcSlice("kern.proc.all")
	if err != nil {
		return nil
	}

	list := processList{}
	for i := range all {
		if p := &all[i].Eproc; p.Ppid == 1 {
			list[all[i].Proc.P_pid] = []uint32{p.Pcred.P_ruid, p.Ucred.Uid, p.Pcred.P_svuid}
		}
	}
	return list
}

// findSurvivors reports the directory as in use if a new child of process 1 runs as the task's
// user. It has to assume so, because it doesn't inspect the process's open files on macOS. A nil
// user means the agent's user.
func (before processList) findSurvivors(_ string, user *process.User) (isUsed, isUnknown bool) {
	now := listProcesses("")
	for pid, users := range now {
		if before[pid] == nil && slices.Contains(users, userID(user)) {
			return true, false
		}
	}
	return now == nil, false
}
