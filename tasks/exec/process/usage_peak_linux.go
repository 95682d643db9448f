package process

import (
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// memoryAbove samples the memory of the programs with the given marks. A page that their processes
// share is counted once.
//
// It measures nothing for a single process, whose peak the kernel knows, or if no process has run
// since the last sample. It leaves Sum at 0 if the sum cannot exceed known.
func memoryAbove(known int64, marks []string, last *activity) (now Peaks) {
	pids := processesWith(marks)
	if len(pids) < 2 {
		return now
	}

	if hasRun := last.update(pids...); !hasRun {
		return now
	}

	resident := make([]int64, len(pids))
	var upperBound int64
	for i, pid := range pids {
		status, _ := readProc(pid, "status") // fails if the process has ended
		resident[i] = numberIn(status, "VmRSS:") << 10
		upperBound += resident[i]
		now.Process = max(now.Process, numberIn(status, "VmHWM:")<<10)
	}
	if upperBound <= known {
		return now
	}

	for i, pid := range pids {
		share := proportionalBytes(pid)
		if share == 0 {
			share = min(resident[i], statusNumber(pid, "VmRSS:")<<10) // it may have ended
		}
		now.Sum += share
	}
	return now
}

// proportionalBytes returns the proportional set size (PSS) of a process, for which the kernel has
// to visit every page. It returns 0 if the process hides its memory maps from a non-root agent. The
// caller then counts shared pages in full.
func proportionalBytes(pid int) int64 {
	f := fieldsOf(pid, "smaps_rollup", "Pss:")
	if len(f) == 0 {
		return 0
	}

	kib, _ := strconv.ParseInt(f[0], 10, 64)
	return kib << 10
}

// processesWith returns the pids of all measured programs that have the given marks.
func processesWith(marks []string) []int {
	var pids []int
	for _, m := range measuredPrograms() {
		if slices.Equal(m.marks, marks) {
			pids = append(pids, m.processes()...)
		}
	}

	slices.Sort(pids)
	return slices.Compact(pids)
}

// processes returns the pids of the program's processes.
func (m measuredProgram) processes() []int {
	if m.cgroup != "" {
		return append(m.inCgroup(), m.pid)
	}
	return append(m.claimant.findExcept(m.pid, newFilter(m.marks, m.brand)), m.pid)
}

func threadCPUTime() time.Duration {
	var t unix.Timespec
	unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t) // every kernel has this clock
	return time.Duration(t.Nano())
}
