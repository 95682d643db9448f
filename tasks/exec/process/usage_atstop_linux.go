package process

import (
	"slices"
	"strconv"
	"time"
)

// measureBeforeStop records in the Exit what the processes of the program have used so far. The kernel's figures for
// the main process include only the children that it has waited for, and a killed shell waits for none.
func (p *proc) measureBeforeStop() {
	if p.s.Resident { // it serves many tasks
		return
	}

	pids, _ := p.others()
	pids = append(pids, p.program())
	slices.Sort(pids) // parents come first, so a child that is reaped meanwhile does not count twice

	for _, pid := range slices.Compact(pids) {
		if isThread(pid) {
			continue
		}

		user, system := timesOf(statOf(pid))
		p.ex.User += user
		p.ex.System += system
		p.ex.MaxRSS = max(p.ex.MaxRSS, statusNumber(pid, "VmHWM:")<<10)
	}
}

// isThread reports whether id belongs to a thread other than the main thread of its process. It
// also returns true if the process has ended.
func isThread(id int) bool { return statusNumber(id, "Tgid:") != int64(id) }

// timesOf extracts the processor time from a result of statOf, including the time of the children
// that the process has waited for.
func timesOf(stat [statFields]string) (user, system time.Duration) {
	timeAt := func(i int) time.Duration {
		ticks, _ := strconv.ParseInt(stat[statFirstTime+i], 10, 64) // fails if the process has ended
		return time.Duration(ticks) * statTick
	}
	return timeAt(0) + timeAt(2), timeAt(1) + timeAt(3)
}

// statusNumber returns the number that follows a label, such as "VmHWM:", in /proc/PID/status. line
// is the label. It returns 0 if the process has ended.
func statusNumber(pid int, line string) int64 {
	status, _ := readProc(pid, "status")
	return numberIn(status, line)
}

// numberIn returns the number that follows a label in status, the text of /proc/PID/status, or 0 if
// there is none. line is the label, such as "VmRSS:".
func numberIn(status []byte, line string) (n int64) {
	if f := fieldsIn(status, line); len(f) > 0 {
		n, _ = strconv.ParseInt(f[0], 10, 64)
	}
	return n
}
