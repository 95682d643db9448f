package process

import (
	"bytes"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// execPatience bounds the wait for a process that is in the middle of execve(2). That call
	// takes microseconds, but on a busy machine the process may have to wait for a CPU.
	execPatience = time.Second
	execPoll     = 50 * time.Microsecond
)

// Indexes of the fields of statOf. proc_pid_stat(5) numbers them from 1, and the state is the
// third.
const (
	statState           = 0
	statParent          = 4 - 3
	statUserTime        = 14 - 3
	statChildSystemTime = 17 - 3
	statThreads         = 20 - 3
	statMemory          = 23 - 3
	statEnvStart        = 50 - 3
	statEnvEnd          = 51 - 3
	statFields          = 52 - 3 + 1
)

func readProc(pid int, file string) ([]byte, error) {
	return os.ReadFile("/proc/" + strconv.Itoa(pid) + "/" + file)
}

// statOf returns /proc/PID/stat from the state on. All fields are empty if it cannot be read.
func statOf(pid int) (f [statFields]string) {
	b, _ := readProc(pid, "stat")
	copy(f[:], strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))) // a name may contain spaces
	return f
}

// fieldsOf returns the words after the given beginning of a line in a file about a process.
func fieldsOf(pid int, file, line string) []string {
	b, _ := readProc(pid, file)
	_, rest, _ := strings.Cut(string(b), "\n"+line)
	rest, _, _ = strings.Cut(rest, "\n")
	return strings.Fields(rest)
}

// cgroupOf returns the path of the cgroup of a process, and before it those of version 1.
func cgroupOf(pid int) string {
	b, _ := readProc(pid, "cgroup")
	return strings.TrimSpace(string(b))
}

// programOf returns the kernel's name of the program that a process runs.
func programOf(pid int) string {
	b, err := readProc(pid, "comm")
	if err != nil {
		return "?"
	}
	return strings.TrimSpace(string(b))
}

// limitOf returns RLIMIT_LOCKS of a process, which may be its brand, and 0 if it cannot be
// read. It reports false when there is no such process.
func limitOf(pid int) (limit uint64, ok bool) {
	var l unix.Rlimit
	switch unix.Prlimit(pid, unix.RLIMIT_LOCKS, nil, &l) {
	case nil:
		return l.Cur, true
	case unix.ESRCH:
		return 0, false
	}

	// Another user's process: the file may be readable all the same.
	if f := fieldsOf(pid, "limits", "Max file locks"); len(f) > 0 {
		limit, _ = strconv.ParseUint(f[0], 10, 64) // an error: unlimited
	}
	return limit, true
}

// groupsOf returns the supplementary groups of a process.
func groupsOf(pid int) (groups []uint32) {
	for _, f := range fieldsOf(pid, "status", "Groups:") {
		if n, err := strconv.ParseUint(f, 10, 32); err == nil {
			groups = append(groups, uint32(n))
		}
	}
	return groups
}

// environOf returns the environment that a process had at its start, with a NUL before
// each entry and after the last. It returns nothing if there is none, or if it cannot be read.
//
// During execve(2) the kernel shows no environment: the old one is gone, and the new one is not
// there yet. environOf waits for the end of the call. Otherwise the process would seem to have no
// marks, and would not be killed.
func environOf(pid int) []byte {
	place := "" // the addresses of the environment in the memory of the process, at the last look
	for end := kernelClock() + execPatience; ; sleepInKernel(execPoll) {
		env, err := readProc(pid, "environ")
		if err == nil && len(env) > 0 {
			return append([]byte{0}, env...)
		}

		f := statOf(pid)
		before := place
		place = f[statEnvStart] + "-" + f[statEnvEnd]
		noMemory := f[statMemory] == "" || f[statMemory] == "0" // it has ended, or is a kernel thread
		executing := f[statEnvEnd] == "0" || place != before    // or did so between the two looks

		mayAppear := err == nil && !noMemory && executing
		if !mayAppear || kernelClock() > end {
			return nil
		}
	}
}

// kernelClock returns the monotonic time of the kernel. A search holds a mutex, and the simulated clock of a synctest bubble
// stands still while another goroutine waits for that. So a search must not wait by package time.
func kernelClock() time.Duration {
	var now unix.Timespec
	unix.ClockGettime(unix.CLOCK_MONOTONIC, &now) // cannot fail for this clock
	return time.Duration(now.Nano())
}

// sleepInKernel is time.Sleep by kernelClock. A signal may shorten it.
func sleepInKernel(d time.Duration) {
	pause := unix.NsecToTimespec(int64(d))
	unix.Nanosleep(&pause, nil)
}
