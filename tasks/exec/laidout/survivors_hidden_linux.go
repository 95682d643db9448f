package laidout

import (
	"errors"
	"io/fs"
	"os"
	"strconv"
	"syscall"
)

// With the option hidepid, /proc hides the processes of other users. It also hides those of the agent's user that are not dumpable,
// such as ssh-agent. Signal 0 tells the two apart, so the search tries each process id that was assigned during the task.

// pidCounter is the state of the kernel's assignment of process ids. The zero value is unknown.
type pidCounter struct {
	last  int // the id that was assigned last
	limit int // here the ids wrap around
	forks int // since the boot, with threads
}

func readPIDCounter() *pidCounter {
	last, errLast := readNumber("/proc/loadavg", "", 4)
	limit, errLimit := readNumber("/proc/sys/kernel/pid_max", "", 0)
	forks, errForks := readNumber("/proc/stat", "processes ", 0)

	if errors.Join(errLast, errLimit, errForks) != nil {
		return &pidCounter{}
	}
	return &pidCounter{last: last, limit: limit, forks: forks}
}

func readNumber(file, label string, index int) (int, error) {
	fields := fieldsAfter(label, file)
	if index >= len(fields) {
		return 0, fs.ErrNotExist
	}
	return strconv.Atoi(fields[index])
}

// mayHaveHiddenSurvivor reports whether a hidden process of the agent's user has started since the counter was read. It also reports
// true if the new ids are unknown. It skips the processes of other tasks.
func (before *pidCounter) mayHaveHiddenSurvivor(ofOtherTasks map[int]bool) bool {
	now := readPIDCounter()
	if !before.delimitsNewIDs(now) {
		return true
	}

	count := (now.last - before.last + now.limit) % now.limit
	for i := range count {
		pid := (before.last + 1 + i) % now.limit
		if !ofOtherTasks[pid] && isHiddenOwnProcess(pid) {
			return true
		}
	}
	return false
}

// delimitsNewIDs reports whether all new process ids lie between the two counters. That isn't
// certain after many forks, because the ids may have wrapped all the way around.
func (before *pidCounter) delimitsNewIDs(now *pidCounter) bool {
	if before.limit == 0 || before.limit != now.limit {
		return false
	}
	return now.forks-before.forks < now.limit/2
}

func isHiddenOwnProcess(pid int) bool {
	if !maySignal(pid) {
		return false
	}

	if _, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat"); err == nil {
		return false
	}
	return maySignal(pid) // it may have ended meanwhile
}

func maySignal(pid int) bool { return pid > 0 && syscall.Kill(pid, 0) == nil }
